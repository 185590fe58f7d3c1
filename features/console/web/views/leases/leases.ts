// The leases view.
//
// URL parameters: `page` for the list, `id` (hexadecimal) and `after` (a key) for one lease, or
// `find` for a search.

import { type Params, href, navigate } from "../../app/routes";
import type { Context, View } from "../../app/view";
import { parseKey, showKey } from "../../lib/bytes";
import { parseLeaseId } from "../../lib/format";
import { h } from "../../ui/dom";
import { empty } from "../../ui/states";
import { keyText, link, pageHeader, searchForm, searchInput } from "../../ui/widgets";
import { leaseList } from "./lease_list";
import { leasePage } from "./lease_page";
import { lockResults } from "./lock_results";

function bodyOf(context: Context, { id, after = "", page, find }: Params): HTMLElement {
  if (find) return lockResults(context, find);
  if (!id) return leaseList(context, Math.floor(Number(page)) || 1);
  const decimalId = parseLeaseId(id);
  if (decimalId !== undefined) return leasePage(context, decimalId, after);
  const hint = "A lease ID has up to 16 hexadecimal digits, as etcdctl prints it.";
  return h("div.card", {}, empty("search", "This is not a lease ID", hint));
}

export function openLeases(context: Context, params: Params): View {
  const input = searchInput("Lock name or lease ID");
  input.value = showKey(params.find ?? "");
  const search = searchForm(input, () => {
    navigate("leases", { find: parseKey(input.value.trim()) });
  });
  const subject = params.find ?? params.id;
  const breadcrumbs =
    subject &&
    h(
      "nav.breadcrumbs",
      { "aria-label": "Lease" },
      link(href("leases"), "All leases"),
      h("span", { "aria-current": "page" }, keyText(subject)),
    );
  const header = pageHeader(
    "Leases",
    "Leases, their keys, and the queues of locks and elections",
    search,
  );
  return { element: h("div.page", {}, header, breadcrumbs, bodyOf(context, params)) };
}
