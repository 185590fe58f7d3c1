// The API's modules as one bundle, so that all parts share the classes of the errors.

export { Client } from "../../../features/console/web/api/client";
export { connectToHost } from "../../../features/console/web/api/host";
export { requestFrom } from "../../../features/console/web/api/member_requests";
export { Contacts } from "../../../features/console/web/model/contacts";
export { Traffic } from "../../../features/console/web/model/traffic";
