// The JSON responses of the RPCs that the console uses; proto/ documents the fields. The gateway
// omits zero values, writes 64-bit integers as decimal strings, and writes bytes in Base64.

export type Int64 = string;
export type Base64 = string;

export function int(value: Int64 | undefined): number {
  return Number(value ?? 0);
}

export interface Header {
  cluster_id?: Int64;
  member_id?: Int64;
  revision?: Int64;
}

export interface KeyValue {
  key: Base64;
  value?: Base64;
  create_revision?: Int64;
  mod_revision: Int64;
  version?: Int64;
  lease?: Int64;
}

export interface RangeResponse {
  header?: Header;
  kvs?: KeyValue[];
  more?: boolean;
  count?: Int64;
}

export interface WatchResponse {
  header?: Header;
  canceled?: boolean;
  cancel_reason?: string;
  compact_revision?: Int64;
  events?: { type?: "PUT" | "DELETE"; kv: KeyValue }[];
}

export interface Member {
  ID: Int64;
  name?: string;
  clientURLs?: string[];
  isLearner?: boolean;
}

export interface StatusResponse {
  header: Header;
  leader?: Int64;
  raftIndex?: Int64;
  dbSizeInUse?: Int64;
  dbSizeQuota?: Int64;
  isLearner?: boolean;
}

export interface Permission {
  permType?: "READ" | "WRITE" | "READWRITE";
  key?: Base64;
  range_end?: Base64;
}

export interface PrefixUsage {
  prefix?: Base64;
  keys?: Int64;
  live_bytes?: Int64;
  history_bytes?: Int64;
  children?: PrefixUsage[];
}

export interface KeyUsage {
  key: Base64;
  truncated?: boolean;
  live_bytes?: Int64;
  history_bytes?: Int64;
  revisions?: Int64;
}

export interface UsageResponse {
  header: Header;
  total?: PrefixUsage;
  largest_keys?: KeyUsage[];
  most_revised_keys?: KeyUsage[];
  quotas?: { prefix?: Base64; limit_bytes?: Int64; used_bytes?: Int64 }[];
  db_size_in_use?: Int64;
  compact_revision?: Int64;
}

export type Counter = "writes" | "write_bytes" | "reads" | "read_bytes" | "events" | "event_bytes";
export type ActivityCounts = Partial<Record<Counter, Int64>>;

export interface ActivityClient {
  user?: string;
  certificate_name?: string;
  address?: string;
}

export interface SlowWatcher {
  client?: ActivityClient;
  key?: Base64;
  revisions_behind?: Int64;
  queued_bytes?: Int64;
  blocked_milliseconds?: Int64;
}

export interface ActivityResponse {
  elapsed_microseconds: Int64;
  total?: ActivityCounts;
  prefixes?: { prefix?: Base64; counts?: ActivityCounts }[];
  clients?: { client?: ActivityClient; counts?: ActivityCounts }[];
  approximate?: boolean;
  slow_watchers?: SlowWatcher[];
  failed?: { code: string; count: Int64 }[];
}

export interface AuditChange {
  kind?: "PUT" | "DELETE" | "DELETE_RANGE" | "LEASE_REVOKE" | "LEASE_EXPIRE";
  revision: Int64;
  time_unix_micros?: Int64;
  user?: Base64;
  certificate_name?: Base64;
  address?: string;
  range_key?: Base64;
  range_end?: Base64;
  lease?: Int64;
  key?: Base64;
}

export interface AuditGap {
  reason?: string;
  from_unix_micros?: Int64;
  to_unix_micros?: Int64;
  first_revision?: Int64;
  last_revision?: Int64;
}

export interface RestoreDrill {
  age_milliseconds?: Int64;
  revision?: Int64;
  error?: string;
}

export interface DescribeResponse {
  may_read_all_keys?: boolean;
  backup?: { last_drill?: RestoreDrill; last_verified_drill?: RestoreDrill };
}

export interface TrafficResponse {
  intervals?: {
    age_milliseconds?: Int64;
    duration_milliseconds?: Int64;
    reads?: Int64;
    writes?: Int64;
    latency_counts?: Int64[];
    fsync_counts?: Int64[];
  }[];
  latency_bounds?: number[];
  fsync_bounds?: number[];
}

interface Messages {
  "auth/authenticate": { token: string };
  "auth/role/get": { perm?: Permission[] };
  "auth/role/list": { roles?: string[] };
  "auth/status": { enabled?: boolean };
  "auth/user/get": { roles?: string[] };
  "auth/user/list": { users?: string[] };
  "cluster/member/list": { header: Header; members?: Member[] };
  "kv/range": RangeResponse;
  "kv/txn": {
    header: Header;
    succeeded?: boolean;
    responses?: { response_range?: RangeResponse }[];
  };
  "kvorum/activity": ActivityResponse;
  "kvorum/audit/search": {
    enabled?: boolean;
    excluded?: boolean;
    changes?: AuditChange[];
    gaps?: AuditGap[];
    next_cursor?: Base64;
    supports_filters?: boolean;
  };
  "kvorum/describe": DescribeResponse;
  "kvorum/lease/keys": { count?: Int64; keys?: Base64[]; more?: boolean };
  "kvorum/relay": Partial<Record<string, { header?: Header }>>;
  "kvorum/traffic": TrafficResponse;
  "kvorum/usage": UsageResponse;
  "lease/leases": { leases?: { ID: Int64 }[] };
  "lease/timetolive": { TTL?: Int64; grantedTTL?: Int64; keys?: Base64[] };
  "maintenance/status": StatusResponse;
}

export type Rpc = keyof Messages;

/** The response of each RPC, by its path under /v3/. */
export type Responses = { [R in Rpc]: Messages[R] & { header?: Header } };
