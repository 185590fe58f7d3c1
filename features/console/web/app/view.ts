// The contract between the shell and the views.

import type { Client } from "../api/client";
import type { Access } from "../model/access";
import type { Cluster } from "../model/cluster";
import type { Params } from "./routes";

export interface Context {
  readonly client: Client;
  readonly access: Access;
  readonly cluster: Cluster;
  /** Is aborted when the view is closed. The view must then stop its requests. */
  readonly signal: AbortSignal;
}

export interface View {
  readonly element: HTMLElement;
  /** Applies new parameters. Without this method, the shell opens the view again. */
  update?(params: Params): void;
}

export type OpenView = (context: Context, params: Params) => View;
