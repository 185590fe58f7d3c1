// Accepts RPCs in plain text and repeats each of them with the client of gRPC's C++ library, so
// that a Go test can run any scenario with that client. Messages are opaque. Metadata, deadlines
// and cancellation are forwarded, and the metadata key "relay-gzip" compresses the requests.
//
// usage: grpc_relay LISTEN_ADDRESS SERVER_ADDRESS CA_FILE [CHANNEL_ARGUMENT=INTEGER...]
// An empty CA_FILE connects to the server without TLS.

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <fstream>
#include <functional>
#include <iostream>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace {

constexpr int kMaxMetadataBytes = 1 << 20;

// The type of every tag in the completion queue.
using Completion = std::function<void(bool ok)>;

struct Relay {
  grpc::AsyncGenericService service;
  std::unique_ptr<grpc::ServerCompletionQueue> queue;
  std::unique_ptr<grpc::GenericStub> stub;
};

// One RPC from the test and its copy to the server. Pending operations keep the object alive.
class RelayedRpc : public std::enable_shared_from_this<RelayedRpc> {
 public:
  explicit RelayedRpc(Relay& relay) : relay_(relay) {}

  void Accept() {
    relay_.service.RequestCall(&test_context_, &test_, relay_.queue.get(), relay_.queue.get(),
                               Then(&RelayedRpc::OnAccepted));
  }

 private:
  void* Then(void (RelayedRpc::*step)(bool)) {
    return new Completion([self = shared_from_this(), step](bool ok) { (*self.*step)(ok); });
  }

  bool IsClientStreaming() const {
    return test_context_.method() == "/etcdserverpb.Watch/Watch" ||
           test_context_.method() == "/etcdserverpb.Lease/LeaseKeepAlive";
  }

  void OnAccepted(bool ok) {
    if (!ok) return;
    std::make_shared<RelayedRpc>(relay_)->Accept();
    server_context_ = grpc::ClientContext::FromServerContext(test_context_);
    for (const auto& [key, value] : test_context_.client_metadata()) {
      if (key == "relay-gzip") {
        server_context_->set_compression_algorithm(GRPC_COMPRESS_GZIP);
      } else if (key != "user-agent") {
        server_context_->AddMetadata({key.begin(), key.end()}, {value.begin(), value.end()});
      }
    }
    server_ =
        relay_.stub->PrepareCall(server_context_.get(), test_context_.method(), relay_.queue.get());
    server_->StartCall(Then(&RelayedRpc::OnStarted));
  }

  void OnStarted(bool ok) {
    ReadRequest(ok);
    ReadResponse(ok);
  }

  void ReadRequest(bool ok) {
    if (ok && !finishing_) test_.Read(&request_, Then(&RelayedRpc::OnRequest));
  }

  void OnRequest(bool ok) {
    if (finishing_) return;
    if (!ok) {
      server_->WritesDone(Then(&RelayedRpc::Ignore));
    } else if (IsClientStreaming()) {
      server_->Write(request_, Then(&RelayedRpc::ReadRequest));
    } else {
      // Like a generated stub, this half-closes the stream together with the only request.
      server_->WriteLast(request_, grpc::WriteOptions(), Then(&RelayedRpc::Ignore));
    }
  }

  void ReadResponse(bool ok) {
    if (!ok) server_context_->TryCancel();
    server_->Read(&response_, Then(&RelayedRpc::OnResponse));
  }

  void OnResponse(bool ok) {
    if (ok) {
      test_.Write(response_, Then(&RelayedRpc::ReadResponse));
      return;
    }
    finishing_ = true;
    server_->Finish(&status_, Then(&RelayedRpc::OnStatus));
  }

  void OnStatus(bool /*ok*/) { test_.Finish(status_, Then(&RelayedRpc::Ignore)); }

  void Ignore(bool /*ok*/) {}

  Relay& relay_;
  grpc::GenericServerContext test_context_;
  grpc::GenericServerAsyncReaderWriter test_{&test_context_};
  std::unique_ptr<grpc::ClientContext> server_context_;
  std::unique_ptr<grpc::GenericClientAsyncReaderWriter> server_;
  grpc::ByteBuffer request_;
  grpc::ByteBuffer response_;
  grpc::Status status_;
  bool finishing_ = false;
};

std::shared_ptr<grpc::ChannelCredentials> Credentials(const std::string& ca_file) {
  if (ca_file.empty()) return grpc::InsecureChannelCredentials();
  std::ifstream file(ca_file);
  grpc::SslCredentialsOptions options;
  options.pem_root_certs.assign(std::istreambuf_iterator<char>(file), {});
  return grpc::SslCredentials(options);
}

grpc::ChannelArguments ChannelArguments(const std::vector<std::string>& settings) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  for (const std::string& setting : settings) {
    const size_t equals = setting.find('=');
    arguments.SetInt(setting.substr(0, equals), std::stoi(setting.substr(equals + 1)));
  }
  return arguments;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 4) {
    std::cerr << "usage: grpc_relay LISTEN_ADDRESS SERVER_ADDRESS CA_FILE [NAME=INTEGER...]\n";
    return 2;
  }
  Relay relay;
  relay.stub = std::make_unique<grpc::GenericStub>(grpc::CreateCustomChannel(
      argv[2], Credentials(argv[3]), ChannelArguments({argv + 4, argv + argc})));

  grpc::ServerBuilder builder;
  builder.AddListeningPort(argv[1], grpc::InsecureServerCredentials());
  builder.SetMaxReceiveMessageSize(-1);
  builder.AddChannelArgument(GRPC_ARG_MAX_METADATA_SIZE, kMaxMetadataBytes);
  builder.RegisterAsyncGenericService(&relay.service);
  relay.queue = builder.AddCompletionQueue();
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  if (server == nullptr) return 1;

  std::make_shared<RelayedRpc>(relay)->Accept();
  void* tag = nullptr;
  bool ok = false;
  while (relay.queue->Next(&tag, &ok)) {
    const std::unique_ptr<Completion> completion(static_cast<Completion*>(tag));
    (*completion)(ok);
  }
  return 0;
}
