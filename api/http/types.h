#pragma once
// Makes the request, response and exchange types of server/http available in this folder.

#include "server/http/exchange.h"

namespace kvorum::api {

namespace http = server::http;

}  // namespace kvorum::api
