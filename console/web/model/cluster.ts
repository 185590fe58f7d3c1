// Cluster keeps the latest report of the cluster's state, for all views.

import type { Client } from "../api/client";
import { poll } from "../lib/async";
import { type Report, hasQuorum, nameOf } from "./report";
import { Survey } from "./survey";

const PAUSE_MS = 2500;

/** A member to which the console can send requests. */
export interface Peer {
  readonly id: string;
  readonly name: string;
  /** Undefined if the member did not respond in the last survey. */
  readonly endpoint: string | undefined;
  readonly isEtcd: boolean;
}

export class Cluster {
  /** The last successful survey, if there has been one. */
  report: Report | undefined;
  revision = 0;
  /** Set if the last survey failed. */
  error: unknown;

  private readonly events = new EventTarget();
  private readonly firstSurvey: Promise<unknown>;

  constructor(client: Client, signal: AbortSignal) {
    this.firstSurvey = new Promise((resolve) => {
      this.events.addEventListener("change", resolve, { once: true });
    });
    const survey = new Survey(client);
    const publish = (error?: unknown) => {
      this.error = error;
      this.events.dispatchEvent(new Event("change"));
    };
    const step = async () => {
      ({ report: this.report, revision: this.revision } = await survey.run(signal));
      client.hasQuorum = hasQuorum(this.report);
      publish();
    };
    poll(step, { signal, pauseMs: PAUSE_MS, onError: publish });
  }

  /** Calls `listener` now and after each survey, until the signal is aborted. */
  subscribe(signal: AbortSignal, listener: () => void): void {
    this.events.addEventListener("change", listener, { signal });
    listener();
  }

  /** Waits for the first survey, and rejects if none has succeeded. */
  async peers(): Promise<Peer[]> {
    await this.firstSurvey;
    if (this.report === undefined) throw this.error;
    return this.report.members.map((member) => ({
      id: member.id,
      name: nameOf(member),
      endpoint: member.status?.endpoint,
      isEtcd: member.status?.program === "etcd",
    }));
  }
}
