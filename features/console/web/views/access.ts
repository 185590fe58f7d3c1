// Users and roles, read-only. A user without the root role sees only itself and its roles.
//
// URL parameter: `page`, for both lists.

import { isEtcdError } from "../api/errors";
import type { Permission } from "../api/messages";
import { type Params, href, keyHref } from "../app/routes";
import type { Context, View } from "../app/view";
import { mapConcurrently } from "../lib/async";
import { dateTime, plural } from "../lib/format";
import { KEYSPACE_END, keyRange, prefixOf } from "../lib/ranges";
import { rangeOfPermission } from "../model/access";
import { type Content, h, render } from "../ui/dom";
import { empty, failure, loading } from "../ui/states";
import {
  type Column,
  badge,
  card,
  keyText,
  link,
  muted,
  nameText,
  notice,
  pageHeader,
  table,
} from "../ui/widgets";

const PAGE_NAMES = 50;
const PERMISSION_NAMES = { READ: "read", WRITE: "write", READWRITE: "read and write" };

interface User {
  readonly name: string;
  readonly roles: readonly string[] | undefined;
}

interface Role {
  readonly name: string;
  readonly permissions: readonly Permission[] | undefined;
}

function keysOf(permission: Permission): Content {
  const range = rangeOfPermission(permission);
  const prefix = prefixOf(range);
  if (prefix === "") return "all keys";
  if (range.end === keyRange(range.start).end) {
    return [muted("the key "), link(keyHref(range.start), keyText(range.start))];
  }
  if (prefix !== undefined)
    return [muted("the prefix "), link(href("keys", { prefix }), keyText(prefix))];
  const end = range.end === KEYSPACE_END ? muted(" on") : [muted(" up to "), keyText(range.end)];
  return [muted("the keys from "), keyText(range.start), end];
}

function permissionsOf({ name, permissions }: Role): Content {
  if (name === "root")
    return h("div.permission", {}, badge("full access", "warning"), "all keys, and administration");
  if (!permissions?.length) return muted(permissions ? "none" : "unknown");
  return permissions.map((permission) => {
    const { permType = "READ" } = permission;
    const type = badge(PERMISSION_NAMES[permType], permType === "READ" ? undefined : "info");
    return h("div.permission", {}, type, h("span", {}, keysOf(permission)));
  });
}

const USER_COLUMNS: readonly Column<User>[] = [
  { title: "User", cell: ({ name }) => h("strong.name", {}, nameText(name)) },
  {
    title: "Roles",
    kind: "main",
    cell: ({ roles }) =>
      !roles?.length
        ? muted(roles ? "none" : "unknown")
        : h(
            "div.badges",
            {},
            roles.map((role) => h("span.badge", {}, nameText(role))),
          ),
  },
];

const ROLE_COLUMNS: readonly Column<Role>[] = [
  { title: "Role", cell: ({ name }) => h("strong.name", {}, nameText(name)) },
  { title: "Permissions", kind: "main", cell: permissionsOf },
];

/** A listed name may have been deleted since, or be invalid UTF-8, which JSON cannot express. */
function unlessMissing(error: unknown): undefined {
  if (isEtcdError(error, "user name not found") || isEtcdError(error, "role name not found"))
    return;
  throw error;
}

async function loadPage({ client, access, signal }: Context, page: number): Promise<Content> {
  const options = { signal, requireLeader: true };
  const [userNames = [], roleNames = []] = access.isAdmin
    ? [
        (await client.call("auth/user/list", {}, options)).users,
        (await client.call("auth/role/list", {}, options)).roles,
      ]
    : [[access.user], access.roles];
  const total = Math.max(userNames.length, roleNames.length);
  if (total === 0) {
    const hint = [
      "Create them with ",
      h("code", {}, "etcdctl user add"),
      " and ",
      h("code", {}, "etcdctl role add"),
      ".",
    ];
    return h("div.card", {}, empty("user", "No users and no roles", hint));
  }
  const pageOf = (names: readonly string[]) =>
    names.slice((page - 1) * PAGE_NAMES, page * PAGE_NAMES);
  const users = await mapConcurrently(pageOf(userNames), async (name) => {
    const user = await client.call("auth/user/get", { name }, options).catch(unlessMissing);
    return { name, roles: user && (user.roles ?? []) };
  });
  const roles = await mapConcurrently(pageOf(roleNames), async (name) => {
    const role = await client.call("auth/role/get", { role: name }, options).catch(unlessMissing);
    return { name, permissions: role && (role.perm ?? []) };
  });
  const pageLink = (label: string, target: number) =>
    h("a.button", { href: href("access", { page: String(target) }) }, label);
  return [
    users.length > 0 &&
      card("Users", table("Users", USER_COLUMNS, users), plural(userNames.length, "user")),
    roles.length > 0 &&
      card("Roles", table("Roles", ROLE_COLUMNS, roles), plural(roleNames.length, "role")),
    h(
      "div.actions",
      {},
      page > 1 && pageLink("Previous", page - 1),
      total > page * PAGE_NAMES && pageLink("Next", page + 1),
    ),
  ];
}

export function openAccess(context: Context, params: Params): View {
  const { access } = context;
  const body = h("div.stack");
  const load = () => {
    render(body, h("div.card", {}, loading()));
    void loadPage(context, Math.max(1, Math.floor(Number(params.page)) || 1))
      .then((content) => [content, h("p.muted.small", {}, `Read on ${dateTime(Date.now())}.`)])
      .catch((error: unknown) => h("div.card", {}, failure(error, load)))
      .then((content) => {
        render(body, content);
      });
  };
  load();
  const subtitle = access.isAdmin
    ? [
        "Read-only. Change them with ",
        h("code", {}, "etcdctl user"),
        " and ",
        h("code", {}, "etcdctl role"),
        ".",
      ]
    : "Your user and its roles. The root role is needed to see the others.";
  const warning =
    !access.user &&
    !access.isAssumed &&
    notice(
      "warning",
      h("strong", {}, "Authentication is disabled. "),
      "Every client that can connect has full access.",
    );
  return { element: h("div.page", {}, pageHeader("Users and roles", subtitle), warning, body) };
}
