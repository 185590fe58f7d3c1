#pragma once
// Makes the request, response and exchange types of net/http available in this folder.

#include "net/http/exchange.h"

namespace kvorum::api {

namespace http = server::http;

}  // namespace kvorum::api
