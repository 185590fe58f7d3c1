// The key browser's model as one bundle, so that all parts share the class ApiError.

export { ApiError, Code } from "../../../console/web/api/errors";
export { RangeSet, prefixRange, rangeOf } from "../../../console/web/lib/ranges";
export { findAuthors } from "../../../console/web/model/audit";
export { ChangeSearch } from "../../../console/web/model/changes";
export { KeySearch, RUN_LIMITS } from "../../../console/web/model/key_search";
export { KeyHistory } from "../../../console/web/model/key_history";
export { KeyTree } from "../../../console/web/model/key_tree";
export { Lister } from "../../../console/web/model/listing";
export { onStoreChange } from "../../../console/web/model/live";
