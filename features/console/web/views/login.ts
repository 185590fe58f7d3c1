// The login page, and the dialog that renews an expired login.

import type { Client } from "../api/client";
import { isEtcdError, isTemporary } from "../api/errors";
import { brand } from "../app/brand";
import { manualHref } from "../app/routes";
import { poll } from "../lib/async";
import { readMemberHealth } from "../model/member_health";
import { openDialog } from "../ui/dialog";
import { type Content, h, render } from "../ui/dom";
import { explain } from "../ui/states";
import { button, link, notice } from "../ui/widgets";
import { memberHealthCard } from "./member_health";

const HEALTH_PAUSE_MS = 2000;

function explainFailure(error: unknown): string {
  if (isEtcdError(error, "authentication failed, invalid user ID or password")) {
    return "The user name or the password is wrong.";
  }
  return isTemporary(error) ? `The cluster is unavailable. ${explain(error)}` : explain(error);
}

/** With `fixedUser`, the form asks only for that user's password. */
function loginForm(client: Client, fixedUser: string, done: () => void, otherAction?: Content) {
  const user = h("input.input", {
    name: "username",
    autocomplete: "username",
    autocapitalize: "none",
    spellcheck: "false",
    required: true,
    readonly: fixedUser !== "",
    value: fixedUser,
    autofocus: fixedUser === "",
  });
  const password = h("input.input", {
    type: "password",
    name: "password",
    autocomplete: "current-password",
    autofocus: fixedUser !== "",
  });
  const message = h("div");
  const submit = h("button.button.primary", { type: "submit" }, "Log in");
  const logIn = async () => {
    submit.disabled = true;
    render(message);
    try {
      await client.logIn(fixedUser || user.value, password.value);
      done();
    } catch (error) {
      render(message, notice("critical", explainFailure(error)));
      password.select();
    }
    submit.disabled = false;
  };
  const onsubmit = (event: Event) => {
    event.preventDefault();
    void logIn();
  };
  return h(
    "form.stack",
    { onsubmit },
    h("label.field", {}, "User", user),
    h("label.field", {}, "Password", password),
    message,
    h("div.actions", {}, otherAction, submit),
  );
}

export function loginPage(client: Client, signal: AbortSignal, done: () => void): HTMLElement[] {
  const outage = h("div.stack");
  const form = loginForm(client, "", done);
  const step = async () => {
    const health = await readMemberHealth(client, signal);
    render(
      outage,
      !health.hasLeader && [
        notice(
          "critical",
          h("strong", {}, "Login is unavailable without a quorum. "),
          "This member has no leader. Start the stopped members, and check the network between them.",
        ),
        link(
          manualHref("docs/quorum-loss.md#start-the-stopped-members"),
          "How to restore the quorum",
        ),
        memberHealthCard(health),
      ],
    );
  };
  const onError = (error: unknown) => {
    // A reverse proxy may withhold /metrics, which does not affect the login.
    render(
      outage,
      isTemporary(error) && notice("critical", `No member responds. ${explain(error)}`),
    );
  };
  poll(step, { signal, pauseMs: HEALTH_PAUSE_MS, onError });
  queueMicrotask(() => form.querySelector("input")?.focus());
  return [
    brand(),
    h(
      "section.card.login",
      {},
      h("h1", {}, "Log in"),
      h("p.muted", {}, "The console acts with the permissions of a user of this cluster."),
      form,
    ),
    outage,
  ];
}

/** Dismissing the dialog logs the user out. */
export function openLoginDialog(client: Client, logOut: () => void): HTMLDialogElement {
  const done = () => {
    dialog.close();
  };
  const dialog = openDialog(
    "Your login has expired",
    loginForm(client, client.credentials.user, done, button("Log out", logOut)),
  );
  dialog.classList.add("narrow");
  dialog.addEventListener("cancel", logOut);
  return dialog;
}
