// The login of the user in this tab.
//
// The token is in sessionStorage, so it survives a reload and ends with the tab. The password is
// only in memory. It renews the token, because a JWT expires after a few minutes, and a member that
// restarts forgets all simple tokens.

const LOGIN_ITEM = "kvorum.login";

interface Stored {
  user: string;
  token: string;
}

export class Credentials {
  user = "";
  token = "";
  password: string | undefined;

  constructor() {
    const stored = sessionStorage.getItem(LOGIN_ITEM);
    if (stored !== null) ({ user: this.user, token: this.token } = JSON.parse(stored) as Stored);
  }

  set(user: string, password: string, token: string): void {
    [this.user, this.password, this.token] = [user, password, token];
    sessionStorage.setItem(LOGIN_ITEM, JSON.stringify({ user, token } satisfies Stored));
  }

  clear(): void {
    [this.user, this.password, this.token] = ["", undefined, ""];
    sessionStorage.removeItem(LOGIN_ITEM);
  }
}
