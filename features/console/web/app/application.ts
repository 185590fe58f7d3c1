// Application decides between the login page and the views, and keeps the user's permissions
// current.

import type { Client } from "../api/client";
import { isEtcdError, needsLogin } from "../api/errors";
import { poll } from "../lib/async";
import { type Access, loadAccess } from "../model/access";
import { Cluster } from "../model/cluster";
import { mayCloseDialogs } from "../ui/dialog";
import { failure, loading } from "../ui/states";
import { loginPage, openLoginDialog } from "../views/login";
import { showGate } from "./gate";
import { Shell } from "./shell";

const ACCESS_PAUSE_MS = 10_000;

export class Application {
  /** Ends the requests of the current screen. */
  private screen = new AbortController();

  constructor(
    private readonly root: HTMLElement,
    private readonly client: Client,
  ) {}

  async start(): Promise<void> {
    showGate(this.root, this.newScreen(), () => [loading("Connecting…")]);
    const restart = () => void this.start();
    try {
      this.showViews(await loadAccess(this.client));
    } catch (error) {
      const isStaleLogin = needsLogin(error) || isEtcdError(error, "user name not found");
      if (isStaleLogin && this.client.credentials.user) {
        this.logOut();
        return;
      }
      showGate(this.root, this.newScreen(), (signal) =>
        needsLogin(error) ? loginPage(this.client, signal, restart) : [failure(error, restart)],
      );
    }
  }

  private newScreen(): AbortSignal {
    this.screen.abort();
    this.screen = new AbortController();
    this.client.onLoginNeeded = undefined;
    return this.screen.signal;
  }

  private logOut(): void {
    for (const dialog of document.querySelectorAll("dialog")) dialog.close();
    this.client.credentials.clear();
    void this.start();
  }

  private showViews(access: Access): void {
    const { client } = this;
    const signal = this.newScreen();
    const logOut = () => {
      if (mayCloseDialogs()) this.logOut();
    };
    const context = { client, access, signal, cluster: new Cluster(client, signal) };
    const shell = new Shell(context, client.credentials.user ? logOut : undefined);
    this.root.replaceChildren(shell.element);
    shell.start();

    // A dialog keeps the view, and with it an unsaved edit.
    let dialog: HTMLDialogElement | undefined;
    client.onLoginNeeded = () => {
      if (signal.aborted || dialog?.open) return;
      if (client.credentials.user) dialog = openLoginDialog(client, logOut);
      else void this.start();
    };
    if (access.user || access.isAssumed) this.followAccess(access, signal);
  }

  /** Opens the views again when the user's permissions change. */
  private followAccess(access: Access, signal: AbortSignal): void {
    const step = async () => {
      const latest = await loadAccess(this.client);
      const hasChanged = !latest.isAssumed && JSON.stringify(latest) !== JSON.stringify(access);
      if (hasChanged && !signal.aborted) this.showViews(latest);
    };
    // The views report the same failures.
    poll(step, { signal, pauseMs: ACCESS_PAUSE_MS, onError: () => undefined });
  }
}
