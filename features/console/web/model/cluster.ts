// Cluster keeps the latest report of the cluster's state, for all views.

import type { Client } from "../api/client";
import { poll } from "../lib/async";
import type { Failure } from "./contacts";
import type { Peer } from "./peers";
import { type Report, hasQuorum } from "./report";
import { type Drills, Survey } from "./survey";

const PAUSE_MS = 2500;

export class Cluster {
  /** The last successful survey, if there has been one. */
  report: Report | undefined;
  revision = 0;
  drills: Drills = {};
  /** Set if the last survey failed. */
  error: unknown;
  /** The failure of each endpoint, if the last survey reached none. */
  outage: readonly Failure[] = [];

  private members: readonly Peer[] = [];
  private readonly events = new EventTarget();
  private readonly firstSurvey: Promise<unknown>;

  constructor(client: Client, signal: AbortSignal) {
    this.firstSurvey = new Promise((resolve) => {
      this.events.addEventListener("change", resolve, { once: true });
    });
    const survey = new Survey(client);
    const publish = (error?: unknown) => {
      this.error = error;
      this.outage = survey.outage;
      this.events.dispatchEvent(new Event("change"));
    };
    const step = async () => {
      const { report, revision, drills, peers } = await survey.run(signal);
      [this.report, this.revision, this.drills, this.members] = [report, revision, drills, peers];
      client.hasQuorum = hasQuorum(report);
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
  async peers(): Promise<readonly Peer[]> {
    await this.firstSurvey;
    if (this.report === undefined) throw this.error;
    return this.members;
  }
}
