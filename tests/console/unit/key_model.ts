// The key browser's model as one bundle, so that all parts share the class ApiError.

export { ApiError, Code } from "../../../features/console/web/api/errors";
export { RangeSet, prefixRange, rangeOf } from "../../../features/console/web/lib/ranges";
export { findAuthors } from "../../../features/console/web/model/audit";
export { ChangeSearch } from "../../../features/console/web/model/changes";
export { KeySearch, RUN_LIMITS } from "../../../features/console/web/model/key_search";
export { KeyHistory } from "../../../features/console/web/model/key_history";
export { KeyTree } from "../../../features/console/web/model/key_tree";
export { KeyWriter } from "../../../features/console/web/model/key_writer";
export { Lister } from "../../../features/console/web/model/listing";
export { onStoreChange } from "../../../features/console/web/model/live";
