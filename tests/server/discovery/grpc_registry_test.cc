// Tests RPCs to a discovery service that has several endpoints and requires authentication.

#include "server/discovery/grpc_registry.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <map>

#include "net/dial/channels.h"
#include "proto/rpc.grpc.pb.h"
#include "tests/testing/certificates.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::server::discovery {
namespace {

using ::testing::HasSubstr;

// A fake discovery service that handles only one key at a time.
class FakeService : public etcdserverpb::KV::Service,
                    public etcdserverpb::Auth::Service,
                    public etcdserverpb::Watch::Service {
 public:
  explicit FakeService(const std::shared_ptr<grpc::ServerCredentials>& credentials =
                           grpc::InsecureServerCredentials()) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", credentials, &port_);
    builder.RegisterService(static_cast<etcdserverpb::KV::Service*>(this));
    builder.RegisterService(static_cast<etcdserverpb::Auth::Service*>(this));
    builder.RegisterService(static_cast<etcdserverpb::Watch::Service*>(this));
    server_ = builder.BuildAndStart();
  }
  ~FakeService() override { server_->Shutdown(std::chrono::system_clock::now()); }

  std::string endpoint() const { return "127.0.0.1:" + std::to_string(port_); }

  std::atomic<int> calls = 0;
  std::string token;  // The token that RPCs must carry. Empty if none is required.
  std::string password = "secret";

 private:
  grpc::Status Check(const grpc::ServerContext& context) {
    ++calls;
    if (token.empty()) return grpc::Status::OK;
    const auto given = context.client_metadata().find("token");
    if (given != context.client_metadata().end() && given->second == token) {
      return grpc::Status::OK;
    }
    return {grpc::StatusCode::UNAUTHENTICATED, "etcdserver: invalid auth token"};
  }

  grpc::Status Range(grpc::ServerContext* context, const etcdserverpb::RangeRequest* request,
                     etcdserverpb::RangeResponse* response) override {
    if (const grpc::Status status = Check(*context); !status.ok()) return status;
    for (const auto& [key, value] : rows_) {
      if (key != request->key() && (key < request->key() || key >= request->range_end())) continue;
      auto* const kv = response->add_kvs();
      kv->set_key(key);
      kv->set_value(value);
      kv->set_create_revision(2);
    }
    response->mutable_header()->set_revision(3);
    return grpc::Status::OK;
  }
  grpc::Status Put(grpc::ServerContext* context, const etcdserverpb::PutRequest* request,
                   etcdserverpb::PutResponse*) override {
    if (const grpc::Status status = Check(*context); !status.ok()) return status;
    rows_[request->key()] = request->value();
    return grpc::Status::OK;
  }
  grpc::Status Authenticate(grpc::ServerContext*, const etcdserverpb::AuthenticateRequest* request,
                            etcdserverpb::AuthenticateResponse* response) override {
    if (token.empty()) {
      return {grpc::StatusCode::FAILED_PRECONDITION, "etcdserver: authentication is not enabled"};
    }
    if (request->name() != "root" || request->password() != password) {
      return {grpc::StatusCode::INVALID_ARGUMENT,
              "etcdserver: authentication failed, invalid user ID or password"};
    }
    response->set_token(token);
    return grpc::Status::OK;
  }
  // Sends one event per revision, starting at the requested revision.
  grpc::Status Watch(grpc::ServerContext*,
                     grpc::ServerReaderWriter<etcdserverpb::WatchResponse,
                                              etcdserverpb::WatchRequest>* stream) override {
    etcdserverpb::WatchRequest request;
    if (!stream->Read(&request)) return grpc::Status::OK;
    etcdserverpb::WatchResponse created;
    created.set_created(true);
    stream->Write(created);
    const auto& create = request.create_request();
    for (int64_t revision = create.start_revision(); revision < 10; ++revision) {
      etcdserverpb::WatchResponse response;
      auto* const kv = response.add_events()->mutable_kv();
      kv->set_key(create.key() + "/" + std::to_string(revision));
      if (!stream->Write(response)) return grpc::Status::OK;
    }
    return {grpc::StatusCode::UNAVAILABLE, "over"};
  }

  int port_ = 0;
  std::map<std::string, std::string> rows_;
  std::unique_ptr<grpc::Server> server_;
};

// A port that refuses connections for the lifetime of this object.
class ClosedPort {
 public:
  ClosedPort() : fd_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    auto* const general = reinterpret_cast<sockaddr*>(&address);
    EXPECT_EQ(bind(fd_, general, size), 0);
    EXPECT_EQ(getsockname(fd_, general, &size), 0);
    port_ = ntohs(address.sin_port);
  }
  ~ClosedPort() { close(fd_); }
  std::string endpoint() const { return "127.0.0.1:" + std::to_string(port_); }

 private:
  int fd_;
  int port_ = 0;
};

dial::Options Asking(std::vector<std::string> endpoints) {
  // The timeouts are long so that a busy host does not fail the test.
  return {.endpoints = std::move(endpoints),
          .dial_timeout = std::chrono::seconds(30),
          .request_timeout = std::chrono::seconds(30)};
}

std::unique_ptr<Registry> Open(const dial::Options& options) {
  StatusOr<std::unique_ptr<Registry>> registry = OpenRegistry(options);
  EXPECT_OK(registry);
  return *std::move(registry);
}

TEST(GrpcRegistryTest, PutsGetsAndListsKeys) {
  const FakeService service;
  const auto registry = Open(Asking({"http://" + service.endpoint()}));
  ASSERT_OK(registry->Put("/a/1", "x"));
  ASSERT_OK(registry->Put("/b", "y"));
  ASSERT_OK_AND_ASSIGN(const Registry::Listing one, registry->Get("/b"));
  ASSERT_EQ(one.rows.size(), 1u);
  EXPECT_EQ(one.rows[0].value, "y");
  ASSERT_OK_AND_ASSIGN(const Registry::Listing all, registry->List("/a"));
  ASSERT_EQ(all.rows.size(), 1u);
  EXPECT_EQ(all.rows[0].key, "/a/1");
  EXPECT_EQ(all.rows[0].create_revision, 2);
  EXPECT_EQ(all.revision, 3);
}

TEST(GrpcRegistryTest, WatchDeliversKeysUntilTheCallerStops) {
  const FakeService service;
  const auto registry = Open(Asking({service.endpoint()}));
  std::vector<std::string> keys;
  EXPECT_OK(registry->Watch("/a", 7, [&](const RegistryRow& row) {
    keys.push_back(row.key);
    return keys.size() < 2;
  }));
  EXPECT_THAT(keys, ::testing::ElementsAre("/a/7", "/a/8"));
  const Status broken = registry->Watch("/a", 7, [](const RegistryRow&) { return true; });
  EXPECT_EQ(broken, absl::UnavailableError("over"));
}

TEST(GrpcRegistryTest, SkipsAnEndpointThatIsDown) {
  const ClosedPort closed;
  const FakeService service;
  const auto registry = Open(Asking({closed.endpoint(), service.endpoint()}));
  for (int i = 0; i < 3; ++i) EXPECT_OK(registry->Put("/a", "x"));
  EXPECT_EQ(service.calls, 3);
}

TEST(GrpcRegistryTest, ReportsWhyTheServiceIsDown) {
  const ClosedPort closed;
  dial::Options options = Asking({closed.endpoint()});
  options.dial_timeout = std::chrono::milliseconds(1);
  const Status status = Open(options)->Put("/a", "x");
  EXPECT_TRUE(absl::IsUnavailable(status));
  EXPECT_THAT(std::string(status.message()), HasSubstr("Connection refused"));
}

TEST(GrpcRegistryTest, LogsInAgainWhenTheTokenExpires) {
  FakeService service;
  service.token = "first";
  dial::Options options = Asking({service.endpoint()});
  options.user = "root";
  options.password = "secret";
  const auto registry = Open(options);
  EXPECT_OK(registry->Put("/a", "x"));
  service.token = "second";
  EXPECT_CODE(kUnavailable, registry->Put("/a", "x")) << "to be asked again";
  EXPECT_OK(registry->Put("/a", "x"));
  service.password = "changed";
  service.token = "third";
  EXPECT_CODE(kUnavailable, registry->Put("/a", "x"));
  EXPECT_CODE(kFailedPrecondition, registry->Put("/a", "x")) << "for good";
  service.token.clear();
  EXPECT_OK(registry->Put("/a", "x")) << "without authentication nobody is refused";
}

TEST(GrpcRegistryTest, KeepsAConfiguredToken) {
  FakeService service;
  service.token = "signed";
  dial::Options options = Asking({service.endpoint()});
  options.auth_token = "signed";
  EXPECT_OK(Open(options)->Put("/a", "x"));
}

class TlsRegistryTest : public ::testing::Test {
 protected:
  std::string Write(const std::string& name, const std::string& bytes) {
    std::ofstream(dir_ / name) << bytes;
    return dir_ / name;
  }
  std::shared_ptr<grpc::ServerCredentials> ServerCredentials(const std::string& name) {
    const CertificatePair pair = authority_.Issue({.common_name = name, .dns_names = {name}});
    grpc::SslServerCredentialsOptions options(
        GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
    options.pem_root_certs = authority_.cert_pem();
    options.pem_key_cert_pairs = {{pair.key_pem, pair.cert_pem}};
    return grpc::SslServerCredentials(options);
  }
  dial::Options WithFiles(const std::string& endpoint) {
    const CertificatePair pair = authority_.Issue({.common_name = "client"});
    dial::Options options = Asking({endpoint});
    options.cert_file = Write("client.crt", pair.cert_pem);
    options.key_file = Write("client.key", pair.key_pem);
    options.trusted_ca_file = Write("ca.crt", authority_.cert_pem());
    return options;
  }

  const TempDir dir_;
  const CertificateAuthority authority_{"discovery"};
};

TEST_F(TlsRegistryTest, UsesMutualTls) {
  const FakeService service(ServerCredentials("localhost"));
  dial::Options options = WithFiles(service.endpoint());
  options.server_name = "localhost";
  EXPECT_OK(Open(options)->Put("/a", "x"));
}

TEST_F(TlsRegistryTest, AcceptsAWrongHostCertificateOnlyWithoutVerification) {
  const FakeService service(ServerCredentials("other"));
  dial::Options options = WithFiles("https://" + service.endpoint());
  options.dial_timeout = std::chrono::seconds(1);
  EXPECT_CODE(kUnavailable, Open(options)->Put("/a", "x"));
  EXPECT_EQ(service.calls, 0);
  options.skip_verification = true;
  options.dial_timeout = std::chrono::seconds(30);
  EXPECT_OK(Open(options)->Put("/a", "x"));
}

TEST_F(TlsRegistryTest, ReportsUnusableFilesImmediately) {
  dial::Options options = WithFiles("h:1");
  options.key_file.clear();
  EXPECT_THAT(std::string(OpenRegistry(options).status().message()),
              HasSubstr("KeyFile and CertFile must both be present"));
  options = WithFiles("h:1");
  options.trusted_ca_file = dir_ / "none.crt";
  EXPECT_THAT(std::string(OpenRegistry(options).status().message()),
              HasSubstr("none.crt: no such file or directory"));
}

TEST(TargetTest, AcceptsClientEndpointFormats) {
  const auto target = [](const std::string& endpoint, const dial::Options& options = {}) {
    const dial::Target found = dial::TargetOf(endpoint, options);
    return found.address + (found.tls ? " tls" : "");
  };
  EXPECT_EQ(target("h:1"), "dns:///h:1");
  EXPECT_EQ(target("http://h:1/"), "dns:///h:1");
  EXPECT_EQ(target("https://[::1]:1"), "dns:///[::1]:1 tls");
  EXPECT_EQ(target("HTTPS://u:p@h:1"), "dns:///h:1 tls");
  EXPECT_EQ(target("http://[fe80::1%25eth0]:1"), "dns:///[fe80::1%25eth0]:1");
  EXPECT_EQ(target("[fe80::1%eth0]:1"), "dns:///[fe80::1%25eth0]:1");
  EXPECT_EQ(target(":1"), "dns:///localhost:1");
  EXPECT_EQ(target("unix:///run/x.sock"), "unix:/run/x.sock");
  EXPECT_EQ(target("unixs:///run/x.sock"), "unix:/run/x.sock tls");
  EXPECT_EQ(target("h:1", {.insecure_transport = false}), "dns:///h:1 tls");
  EXPECT_EQ(target("h:1", {.trusted_ca_file = "ca"}), "dns:///h:1 tls");
  EXPECT_EQ(target("http://h:1", {.trusted_ca_file = "ca"}), "dns:///h:1")
      << "the URL is the last word";
}

}  // namespace
}  // namespace kvorum::server::discovery
