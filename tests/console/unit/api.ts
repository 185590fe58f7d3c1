// The API's modules as one bundle, so that all parts share the classes of the errors.

export { Client } from "../../../console/web/api/client";
export { connectToHost } from "../../../console/web/api/host";
export { requestFrom } from "../../../console/web/api/member_requests";
export { Contacts } from "../../../console/web/model/contacts";
export { Traffic } from "../../../console/web/model/traffic";
