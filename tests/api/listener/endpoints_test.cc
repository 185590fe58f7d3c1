#include "api/listener/endpoints.h"

#include <gtest/gtest.h>

namespace kvorum::api {
namespace {

FrontEndOptions WithTls() {
  FrontEndOptions options;
  options.tls.cert_file = "c";
  options.tls.key_file = "k";
  return options;
}

TEST(EndpointsTest, UrlsWithTheSameAddressShareAListener) {
  FrontEndOptions options = WithTls();
  options.client_urls = {"http://a:1", "https://a:1", "https://a:2", "unixs://s:3", "unix://s:3"};
  const auto endpoints = ClientEndpoints(options);
  ASSERT_TRUE(endpoints.ok()) << endpoints.status();
  ASSERT_EQ(endpoints->size(), 3u);
  EXPECT_EQ((*endpoints)[0].url, "http://a:1");
  EXPECT_TRUE((*endpoints)[0].plain && (*endpoints)[0].secure);
  EXPECT_EQ((*endpoints)[1].url, "http://a:2");
  EXPECT_TRUE(!(*endpoints)[1].plain && (*endpoints)[1].secure);
  EXPECT_EQ((*endpoints)[2].url, "unix://s:3");
  EXPECT_TRUE((*endpoints)[2].plain && (*endpoints)[2].secure);
  for (const Endpoint& endpoint : *endpoints) EXPECT_TRUE(endpoint.grpc && endpoint.http);
}

TEST(EndpointsTest, HttpListenersMakeTheOthersGrpcOnly) {
  FrontEndOptions options = WithTls();
  options.client_urls = {"https://a:1"};
  options.client_http_urls = {"https://a:2", "http://a:2"};
  const auto endpoints = ClientEndpoints(options);
  ASSERT_TRUE(endpoints.ok()) << endpoints.status();
  ASSERT_EQ(endpoints->size(), 2u);
  EXPECT_TRUE((*endpoints)[0].grpc && !(*endpoints)[0].http);
  EXPECT_TRUE(!(*endpoints)[1].grpc && (*endpoints)[1].http);
  EXPECT_TRUE((*endpoints)[1].plain && (*endpoints)[1].secure);
  options.client_http_urls = {"http://a:1"};
  EXPECT_EQ(ClientEndpoints(options).status().message(),
            "cannot bind both --listen-client-urls and --listen-client-http-urls on the same url "
            "http://a:1");
}

}  // namespace
}  // namespace kvorum::api
