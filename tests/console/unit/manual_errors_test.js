// Pastes errors into the search of the real manual, and expects each remedy among the first three
// hits. The errors are read from the tables in the source, so a new one fails until it has a remedy.
//
// Startup, kvorumutl and the scripts have no such table, so only their common errors are listed.
// The others name their own remedy.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Manual, passagesOf, plainText } from "../../../features/console/web/model/manual.ts";
import { searchManual } from "../../../features/console/web/model/manual_search.ts";
import { ROOT } from "../harness/programs.js";

const read = (file) => fs.readFileSync(path.join(ROOT, file), "utf8");
const pages = [
  ...fs.globSync("docs/**/*.md", { cwd: ROOT }).sort(),
  ...read("cmake/documents.cmake").match(/[\w/]+\.md/g),
];
const manual = new Manual(Object.fromEntries(pages.map((file) => [file, read(file)])));

// Returns a C++ file without its comment lines, and with adjacent string literals joined.
const code = (file) =>
  read(file)
    .replace(/^\s*\/\/.*$/gm, "")
    .replace(/"\s*\n\s*"/g, "");

const REQUESTS = "docs/health.md#errors-of-requests";
const CONNECTIONS = "docs/kvorumctl.md#connection-errors";
const QUOTA = "docs/space.md#the-quota-is-exceeded";

// The remedy of each server::Error.
const REMEDIES = {
  [QUOTA]: "NoSpace",
  "docs/space.md#the-disk-is-full": "DiskFull DiskExhausted",
  "docs/corruption.md#a-corrupt-alarm": "Corrupt",
  "docs/health.md#stalled-disks": "DiskStalled",
  "docs/lost-directory.md#a-volume-was-mounted-too-late": "EmptyBootstrap",
  "docs/corruption.md#the-outvoted-member": "Outvoted",
  "docs/health.md#client-failover": "Removed",
  "docs/audit.md#strict-mode": "NotRecorded",
  "docs/limits.md#backpressure": "TooManyRequests",
  "docs/members.md#an-outdated-peer-url": "MemberOnLoopback MemberUrlOutdated",
  "docs/authentication.md#enable-authentication":
    "RootUserNotExist RootRoleNotExist AuthNotEnabled",
  "docs/authentication.md#errors": `UserAlreadyExists UserEmpty UserNotFound RoleAlreadyExists
    RoleNotFound RoleEmpty NoPasswordUser PermissionNotGiven PermissionDenied RoleNotGranted
    PermissionNotGranted AuthFailed InvalidAuthToken AuthOldRevision InvalidAuthManagement
    TokenVerifyOnly`,
  "docs/members.md#errors-of-membership-changes": `MemberExists PeerUrlExists MemberNotEnoughStarted
    MemberBadUrls MemberNotFound MemberNotLearner LearnerNotReady TooManyLearners ClusterIdMismatch
    BadLeaderTransferee Unhealthy`,
  [REQUESTS]: `EmptyKey KeyNotFound ValueProvided LeaseProvided TooManyOps DuplicateKey
    InvalidClientApiVersion InvalidSortOption Compacted FutureRevision LeaseNotFound LeaseExists
    LeaseTtlTooLarge NotPrimaryLessor WatchCanceled NotSupportedForLearner RequestTooLarge NoLeader
    NotLeader LeaderChanged NotCapable Timeout TimeoutDueToLeaderFail
    TimeoutDueToConnectionLost TimeoutWaitAppliedIndex TimeoutLeaderTransfer Canceled
    ContextCanceled DeadlineExceeded ProposalDropped Unimplemented Rebuilding Internal`,
};
// kOk has no text, and the check that causes kRefused supplies its own.
const NEVER_PRINTED = ["Ok", "Refused"];

const etcdctlOutput = (status, text) =>
  `{"level":"warn","ts":"2027-01-04T03:12:45.118+0100","logger":"etcd-client","caller":"v3@v3.6.4/retry_interceptor.go:65","msg":"retrying of unary invoker failed","target":"etcd-endpoints://0xc0003c2000/10.0.0.1:2379","method":"/etcdserverpb.KV/Put","attempt":0,"error":"rpc error: code = ${status} desc = ${text}"} Error: ${text}`;
const journalLine = (text) =>
  `Jan 04 03:12:45 db1 kvorum[812]: {"level":"warn","ts":"2027-01-04T03:12:45.118Z","member-id":"8e9e05c52164694d","error":"${text}"}`;

// Each case has a pasted text and its remedy. Reports all misses at once.
function assertFound(cases) {
  const misses = cases.flatMap(([text, remedy]) => {
    const found = searchManual(manual, text, 3).hits.map(({ page, section }) =>
      section === page.sections[0] ? page.path : `${page.path}#${section.anchor}`,
    );
    return found.includes(remedy) ? [] : `${text.slice(-110)}: ${remedy} is not in ${found}`;
  });
  assert.equal(misses.length, 0, misses.join("\n"));
}

function errorsIn(file) {
  const source = code(file);
  const entry = /case Error::k(\w+):\s+return\s*(?:\{\s*StatusCode::(\w+),\s*)?"(.*)"/g;
  const entries = [...source.matchAll(entry)];
  // A label that is followed by another shares its text.
  assert.equal(entries.length, source.match(/case Error::k\w+:(?!\s+case)/g).length);
  return entries
    .filter(([, name]) => !NEVER_PRINTED.includes(name))
    .map(([, name, status = "", text]) => ({
      text,
      status: status.toLowerCase().replace(/(?:^|_)(.)/g, (_, first) => first.toUpperCase()),
      remedy:
        Object.keys(REMEDIES).find((key) => REMEDIES[key].split(/\s+/).includes(name)) ??
        assert.fail(`k${name} has no remedy`),
    }));
}

test("each error of a request leads to its remedy", () => {
  assertFound(
    errorsIn("api/wire/errors.cc").flatMap(({ text, status, remedy }) => [
      [`Error: ${text}`, remedy],
      [`rpc error: code = ${status} desc = ${text}`, remedy],
      [etcdctlOutput(status, text), remedy],
    ]),
  );
});

test("each error in the server log leads to its remedy", () => {
  const errors = errorsIn("server/error_text.cc");
  assertFound(errors.map(({ text, remedy }) => [journalLine(text), remedy]));
});

test("each finding and alert leads to its remedy", () => {
  const rows = code("features/health/catalog.cc").split("{.code = ").slice(1);
  assert.ok(rows.length > 50);
  assertFound(
    rows.flatMap((row) => {
      const field = (name) => new RegExp(`\\.${name} =\\s+\\{?"(.*?)"[,}]`).exec(row)?.[1];
      const [meaning, page, alert] = [field("meaning"), field("page"), field("alert")];
      const name = /^"(.*?)"/.exec(row)[1];
      const message = `WARNING: ${meaning.replace("{}", "m2 (cf92fc647896968c)")}`;
      const texts = [message, `${message} Remedy: ${field("remedy")} See ${page}`];
      // A code of one word, such as "alarm", is an ordinary query.
      if (name.includes("-")) texts.push(`"code": "${name}"`);
      if (alert) texts.push(`[FIRING:1] ${alert} (10.0.0.2:2381)`);
      return texts.map((text) => [text, page]);
    }),
  );
});

test("each connection error of kvorumctl leads to its remedy", () => {
  // The other literals are the texts of gRPC that the file looks for.
  const source = code("cmd/kvorumctl/client/connection_errors.cc").replace(
    /#include.*|(has|starts_with)\(".*?"\)|kLastError = .*/g,
    "",
  );
  const causes = [...source.matchAll(/"(.*?)"/g)].map(([, cause]) => cause);
  assert.ok(causes.length >= 11);
  causes.push(
    "no response within the dial timeout of 2s",
    "no response within the command timeout",
  );
  assertFound(
    causes.map((cause) => [
      `Error: cannot connect to https://10.0.0.1:2379: ${cause}`,
      CONNECTIONS,
    ]),
  );
});

test("other common lines lead to their remedies", () => {
  const refused = `transport: Error while dialing: dial tcp 10.0.0.1:2379: connect: connection refused`;
  assertFound([
    ["NOSPACE", QUOTA],
    ["Error: unhealthy cluster", "docs/health.md#a-member-is-down"],
    ["Error: etcdserver: no leader", "docs/quorum-loss.md#start-the-stopped-members"],
    ["RAFT NO LEADER", "docs/quorum-loss.md#start-the-stopped-members"],
    ["Error: context deadline exceeded", "docs/quorum-loss.md#start-the-stopped-members"],
    ["bash: kvorumctl: command not found", REQUESTS],
    ["grpc: received message larger than max (5000017 vs. 2097152)", REQUESTS],
    ["alarm:NOSPACE", QUOTA],
    ["memberID:10276657743932975437 alarm:NOSPACE", QUOTA],
    ["10.0.0.1:2379 is unhealthy: failed to commit proposal: Active Alarm(s): NOSPACE", QUOTA],
    ["error: failed to create configmap: etcdserver: mvcc: database space exceeded", QUOTA],
    ["memberID:10276657743932975437 alarm:CORRUPT", "docs/corruption.md#a-corrupt-alarm"],
    ["Error: etcdserver: prefix quota exceeded", "docs/space.md#quotas-by-prefix"],
    ["10.0.0.1:2379 is unhealthy: failed to commit proposal: context deadline exceeded", REQUESTS],
    [`connection error: desc = "${refused}"`, CONNECTIONS],
    [
      "tls: failed to verify certificate: x509: certificate signed by unknown authority",
      CONNECTIONS,
    ],
    ["the WAL is damaged: /var/lib/kvorum/data/member/wal/0-0.wal", "docs/corruption.md#symptoms"],
  ]);
});

test("each common TLS error leads to its remedy", () => {
  const [errors, renew] = ["docs/tls.md#handshake-errors", "docs/tls.md#renew-the-certificates"];
  const expired = `tls: failed to verify certificate: x509: certificate has expired or is not yet valid: current time 2027-01-04T03:12:45Z is after 2027-01-03T17:00:00Z`;
  assertFound([
    ["x509: certificate has expired", renew],
    [journalLine(expired), renew],
    ["remote error: tls: expired certificate", renew],
    ["tls: bad certificate", errors],
    [journalLine("remote error: tls: bad certificate"), errors],
    ["certificate signed by unknown authority", errors],
    [journalLine("tls: client didn't provide a certificate"), errors],
    [journalLine("tls: first record does not look like a TLS handshake"), errors],
    ["x509: certificate is valid for 10.0.0.1, 127.0.0.1, not 10.0.0.9", errors],
    ["tls: private key does not match public key", "docs/tls.md#unusable-files"],
  ]);
});

test("each common startup error leads to its remedy", () => {
  const errors = [
    "listen tcp 10.0.0.3:2380: bind: address already in use",
    "listen tcp 10.0.0.3:2379: bind: cannot assign requested address",
    "cannot access data directory: mkdir /var/lib/kvorum/data/member: Permission denied",
    "failed to open WAL: openAtIndex failed: open member/wal/0-0.wal: Permission denied",
    "data directory is in use by another process; waiting for it to exit",
    "failed to verify flags",
    `couldn't find local name "m1" in the initial cluster configuration`,
    "conflicting environment variable is shadowed by corresponding command-line flag",
    "flag provided but not defined: -nonsense",
    "member 8e9e05c52164694d has already been bootstrapped, but its data directory is missing",
    "the member has been permanently removed from the cluster",
  ];
  assertFound(errors.map((text) => [journalLine(text), "docs/health.md#startup-errors"]));
});

test("each common error of the tools and scripts leads to its remedy", () => {
  const errors = {
    "quorum-loss.md#if-the-command-refuses": [
      "a quorum exists",
      "the backup is newer than this member",
    ],
    "quorum-loss.md#a-leftover---force-new-cluster": [
      "--force-new-cluster is set, but a quorum of the other voters is serving",
    ],
    "restore.md#list-the-timelines": [
      "the backup has several timelines, so --timeline is required",
    ],
    "restore.md#on-existing-hosts": ["--snapshot requires a host without data"],
    "restore.md#recover-from-a-total-loss": ["has data, which may be newer than the backup"],
    "kvorumutl.md#backup": [
      "there is no backup at this URL",
      "is not encrypted, although a key was given",
    ],
    "corruption.md#salvage-the-last-copy": ["a snapshot could have weaker authentication"],
    "members.md#errors-of-membership-changes": [
      "error validating peerURLs: member count is unequal",
    ],
    "members.md#a-member-has-lost-entries": ["Was the raft log corrupted, truncated, or lost?"],
    "production.md#replace-a-lost-or-outdated-directory": ["the bundle would undo a revocation"],
    "cluster.md#prevent-a-second-bootstrap": ["--cluster-exists is set, and there is no Raft log"],
    "tls.md#renew-the-certificates": ["the CA expires within 365 days"],
    "s3.md#replace-the-keys": ["InvalidAccessKeyId", "SignatureDoesNotMatch"],
    "s3.md#permissions": ["AccessDenied"],
    "http.md#web-pages": ["kvorum: the request comes from a foreign web page"],
    "helm.md#authentication": ["the cluster rejects the root password in the Secret"],
    "migrate.md#troubleshooting": ["the hashes of the members differ at revision 5"],
    "migrate.md#delete-v2-data": ["kvorum does not serve the v2 API"],
    "migrate.md#checks-when-kvorum-joins": ["refusing to join the cluster"],
  };
  assertFound(
    Object.entries(errors).flatMap(([remedy, texts]) =>
      texts.map((text) => [`Error: ${text}`, `docs/${remedy}`]),
    ),
  );
});

test("an error in a table opens at its own row", () => {
  const [{ section, passage }] = searchManual(
    manual,
    "Error: etcdserver: no leader",
    3,
  ).hits.filter((hit) => hit.section.anchor === "errors-of-requests");
  assert.match(plainText(passagesOf(section)[passage].cells[0]), /etcdserver: no leader/);
});
