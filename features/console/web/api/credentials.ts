// The login of the user in this tab.
//
// The token is in sessionStorage, so it survives a reload and ends with the tab. The password is
// only in memory. It renews the token, because a JWT expires after a few minutes, and a member that
// restarts forgets all simple tokens.

const LOGIN_ITEM = "kvorum.login";

interface Stored {
  user: string;
  token: string;
  cluster: string | undefined;
}

export class Credentials {
  user = "";
  token = "";
  password: string | undefined;

  /** Ignores a stored login of another cluster, which this origin may have served before. */
  constructor(private readonly cluster: string | undefined) {
    const stored = JSON.parse(sessionStorage.getItem(LOGIN_ITEM) ?? "null") as Stored | null;
    if (stored && stored.cluster === cluster) ({ user: this.user, token: this.token } = stored);
  }

  set(user: string, password: string, token: string): void {
    [this.user, this.password, this.token] = [user, password, token];
    const stored: Stored = { user, token, cluster: this.cluster };
    sessionStorage.setItem(LOGIN_ITEM, JSON.stringify(stored));
  }

  clear(): void {
    [this.user, this.password, this.token] = ["", undefined, ""];
    sessionStorage.removeItem(LOGIN_ITEM);
  }
}
