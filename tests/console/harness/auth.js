// Creates users and roles, and enables authentication.

import { base64, prefixRange } from "./client.js";

export const passwordOf = (user) => `${user}-password`;

// `roles` maps each name to permissions such as {type: "READ", prefix: "/app/"} or
// {type: "READWRITE", key: "/flag"}. `users` maps each name to its roles. The user root is added.
export async function enableAuth(client, { roles = {}, users = {} }) {
  for (const [name, permissions] of Object.entries({ root: [], ...roles })) {
    await client.call("auth/role/add", { name });
    for (const { type, prefix, key } of permissions) {
      const range = key === undefined ? prefixRange(prefix) : { key: base64(key) };
      await client.call("auth/role/grant", { name, perm: { permType: type, ...range } });
    }
  }
  for (const [name, userRoles] of Object.entries({ root: ["root"], ...users })) {
    await client.call("auth/user/add", { name, password: passwordOf(name) });
    for (const role of userRoles) await client.call("auth/user/grant", { user: name, role });
  }
  await client.call("auth/enable");
}
