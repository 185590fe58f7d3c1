// The activity view: the busiest prefixes and clients, and slow watchers. Members count requests
// only while this view samples them.
//
// URL parameters: `prefix`, `depth` and `order`.

import { type ActivityClient, int } from "../api/messages";
import { type Params, href, keyHref, navigate } from "../app/routes";
import type { Context, View } from "../app/view";
import { childController, poll } from "../lib/async";
import { type Bytes, fromBase64, parseKey, showKey } from "../lib/bytes";
import { count, dateTime, decimal, latency, size } from "../lib/format";
import { type Activity, type Order, type Rates, sampleActivity, weightOf } from "../model/activity";
import { type Content, h, render } from "../ui/dom";
import { empty, failure, loading, staleNotice } from "../ui/states";
import {
  type Column,
  button,
  card,
  keyText,
  link,
  meter,
  muted,
  nameText,
  notice,
  pageHeader,
  searchForm,
  searchInput,
  segmented,
  stat,
  table,
} from "../ui/widgets";

const ORDERS: readonly (readonly [Order, string])[] = [
  ["operations", "All"],
  ["writes", "Writes"],
  ["reads", "Reads"],
  ["events", "Events"],
  ["bytes", "Bytes"],
];
const DEPTHS = [1, 2, 3, 4].map((depth) => [depth, String(depth)] as const);

interface Query {
  readonly prefix: Bytes;
  readonly depth: number;
  readonly order: Order;
}

function queryOf(params: Params): Query {
  return {
    prefix: params.prefix ?? "",
    depth: DEPTHS.find(([, name]) => name === params.depth)?.[0] ?? 2,
    order: ORDERS.find(([order]) => order === params.order)?.[0] ?? "operations",
  };
}

function clientText({ user, certificate_name, address }: ActivityClient = {}): Content {
  const name = user ?? certificate_name;
  return [
    name ? h("strong", {}, nameText(name)) : "anonymous",
    " ",
    muted(nameText(address ?? "")),
  ];
}

function rateColumns(total: Rates, order: Order): Column<{ rates: Rates }>[] {
  const rate = (title: string, counter: keyof Rates): Column<{ rates: Rates }> => ({
    title,
    kind: "number",
    cell: ({ rates }) => (rates[counter] > 0 ? decimal(rates[counter]) : muted("0")),
  });
  const shareOf = (rates: Rates) => weightOf(rates, order) / (weightOf(total, order) || 1);
  return [
    rate("Writes/s", "writes"),
    rate("Reads/s", "reads"),
    rate("Events/s", "events"),
    { title: "Bytes/s", kind: "number", cell: ({ rates }) => size(weightOf(rates, "bytes")) },
    { title: "Share", cell: ({ rates }) => h("div.share", {}, meter("Share", shareOf(rates))) },
  ];
}

const WATCHER_COLUMNS: readonly Column<Activity["slowWatchers"][number]>[] = [
  {
    title: "Client",
    kind: "main",
    cell: ({ client, member }) => [
      clientText(client),
      h("div.muted.small", {}, "on member ", nameText(member)),
    ],
  },
  { title: "Next key", kind: "main", cell: ({ key }) => keyText(fromBase64(key)) },
  { title: "Revisions behind", kind: "number", cell: (w) => count(int(w.revisions_behind)) },
  { title: "Queued", kind: "number", cell: (w) => size(int(w.queued_bytes)) },
  { title: "Blocked", kind: "number", cell: (w) => latency(int(w.blocked_milliseconds) / 1000) },
];

function failureNotice({ failures }: Activity): Content {
  const total = failures.reduce((sum, [, rate]) => sum + rate, 0);
  const causes = failures.map(([code, rate]) => `${code} (${decimal(rate)}/s)`).join(", ");
  return (
    total > 0 &&
    notice(
      "warning",
      h("strong", {}, `Failed requests per second, for all keys: ${decimal(total)}. `),
      `The members responded with ${causes}. The figures below omit these requests.`,
    )
  );
}

function report(activity: Activity, params: Params): Content {
  const { total, prefixes, clients, slowWatchers } = activity;
  const rates = rateColumns(total, queryOf(params).order);
  const prefixLink = (prefix: Bytes) => {
    const target = prefix.endsWith("/") ? href("activity", { ...params, prefix }) : keyHref(prefix);
    return prefix ? link(target, keyText(prefix)) : muted("(all keys)");
  };
  const ranking = <T>(
    title: string,
    subject: string,
    rows: readonly { subject: T; rates: Rates }[],
    cell: (subject: T) => Content,
  ) => {
    const first: Column<(typeof rows)[number]> = {
      title: subject,
      kind: "main",
      cell: (row) => cell(row.subject),
    };
    return card(
      title,
      rows.length > 0
        ? table(title, [first, ...rates], rows, (row) => JSON.stringify(row.subject))
        : h("p.card-body.muted", {}, "No read or write succeeded in this sample."),
      activity.isApproximate && "Figures can be slightly too low",
    );
  };
  return [
    h(
      "div.stats",
      {},
      stat("Writes per second", decimal(total.writes), `${size(total.write_bytes)}/s received`),
      stat("Reads per second", decimal(total.reads), `${size(total.read_bytes)}/s sent`),
      stat("Watch events per second", decimal(total.events), `${size(total.event_bytes)}/s sent`),
    ),
    ranking("Busiest prefixes", "Prefix", prefixes, prefixLink),
    ranking("Busiest clients", "Client", clients, clientText),
    card(
      "Slow watchers",
      slowWatchers.length > 0
        ? table("Slow watchers", WATCHER_COLUMNS, slowWatchers)
        : h("p.card-body.muted", {}, "All watchers keep up with their events."),
    ),
  ];
}

class ActivityView implements View {
  private readonly header = h("div");
  private readonly search = searchInput("Filter by prefix");
  private readonly options = h("div.toolbar");
  private readonly body = h("div.stack");
  readonly element: HTMLElement;
  private params: Params = {};
  private sample: { activity: Activity; missing: string[]; timeMs: number } | undefined;
  /** Undefined while the view is paused. */
  private sampling: AbortController | undefined;

  constructor(private readonly context: Context) {
    const search = searchForm(this.search, () => {
      navigate("activity", { ...this.params, prefix: parseKey(this.search.value) });
    });
    const controls = h("div.toolbar", {}, search, this.options);
    this.element = h("div.page", {}, this.header, controls, this.body);
  }

  update(params: Params): void {
    this.params = params;
    this.search.value = showKey(params.prefix ?? "");
    this.sample = undefined;
    this.resume();
  }

  private resume(): void {
    const { client, cluster } = this.context;
    this.sampling?.abort();
    this.sampling = childController(this.context.signal);
    const { signal } = this.sampling;
    const step = async () => {
      const peers = await cluster.peers();
      const sample = await sampleActivity(client, peers, { ...queryOf(this.params), signal });
      if (signal.aborted) return;
      this.sample = { ...sample, timeMs: Date.now() };
      this.draw();
    };
    const onError = (error: unknown) => {
      this.draw(error);
    };
    poll(step, { signal, pauseMs: 0, onError });
    this.draw();
  }

  private pause(): void {
    this.sampling?.abort();
    this.sampling = undefined;
    this.draw();
  }

  private draw(error?: unknown): void {
    const { params, sample } = this;
    const toggle = this.sampling
      ? button(
          "Pause",
          () => {
            this.pause();
          },
          { glyph: "pause" },
        )
      : button(
          "Resume",
          () => {
            this.sample = undefined;
            this.resume();
          },
          { glyph: "play" },
        );
    render(this.header, activityHeader(toggle));
    const { depth, order } = queryOf(params);
    const choose = (name: string) => (choice: string | number) => {
      navigate("activity", { ...params, [name]: String(choice) });
    };
    render(
      this.options,
      h("div.toolbar", {}, muted("Depth"), segmented("Depth", DEPTHS, depth, choose("depth"))),
      h("div.toolbar", {}, muted("Sort by"), segmented("Sort by", ORDERS, order, choose("order"))),
    );
    if (sample === undefined) {
      const waiting = this.sampling ? loading("Sampling…") : empty("pause", "Sampling is paused");
      render(this.body, h("div.card", {}, error === undefined ? waiting : failure(error)));
      return;
    }
    const { activity, missing, timeMs } = sample;
    render(
      this.body,
      staleNotice(error),
      !this.sampling &&
        notice("info", `Sampling is paused. This sample is from ${dateTime(timeMs)}.`),
      missing.length > 0 && notice("warning", nameText(`Not included: ${missing.join(", ")}.`)),
      failureNotice(activity),
      report(activity, params),
    );
  }
}

function activityHeader(action?: Content): HTMLElement {
  return pageHeader(
    "Activity",
    "The successful requests of all members, in samples of 2 seconds",
    action,
  );
}

export function openActivity(context: Context, params: Params): View {
  if (!context.access.isAdmin) {
    const denial = empty(
      "lock",
      "Permission denied",
      "Only users with the root role can see the activity.",
    );
    return { element: h("div.page", {}, activityHeader(), h("div.card", {}, denial)) };
  }
  const view = new ActivityView(context);
  view.update(params);
  return view;
}
