#include "net/dial/srv_lookup.h"

#include <ares.h>
#include <poll.h>

#include <algorithm>
#include <memory>
#include <tuple>

#include "base/strings.h"

namespace kvorum::dial {
namespace {

constexpr int kClassIn = 1;
constexpr int kTypeSrv = 33;

struct CloseQueries {
  void operator()(ares_channel channel) const { ares_destroy(channel); }
};
using QueriesPtr = std::unique_ptr<std::remove_pointer_t<ares_channel>, CloseQueries>;

struct Answer {
  bool done = false;
  int status = ARES_SUCCESS;
  std::vector<SrvRecord> records;
};

std::vector<SrvRecord> RecordsOf(const ares_srv_reply* first) {
  std::vector<const ares_srv_reply*> replies;
  for (const auto* reply = first; reply != nullptr; reply = reply->next) replies.push_back(reply);
  // Sort deterministically, so that all members see the records in the same order.
  std::sort(replies.begin(), replies.end(), [](const auto* a, const auto* b) {
    return std::tuple(a->priority, std::string_view(a->host), a->port) <
           std::tuple(b->priority, std::string_view(b->host), b->port);
  });
  std::vector<SrvRecord> records;
  for (const ares_srv_reply* reply : replies) {
    std::string target = reply->host;
    if (target.ends_with('.')) target.pop_back();
    // The target "." means that the service is not offered.
    if (!target.empty()) records.push_back({.target = std::move(target), .port = reply->port});
  }
  return records;
}

void OnResponse(void* arg, int status, int /*timeouts*/, unsigned char* bytes, int size) {
  Answer& answer = *static_cast<Answer*>(arg);
  answer.done = true;
  answer.status = status;
  if (status != ARES_SUCCESS) return;
  ares_srv_reply* reply = nullptr;
  answer.status = ares_parse_srv_reply(bytes, size, &reply);
  if (reply == nullptr) return;
  answer.records = RecordsOf(reply);
  ares_free_data(reply);
}

// Polls the sockets of `channel` until `deadline` at the latest, and lets c-ares process the
// events.
void Step(ares_channel channel, TimePoint deadline) {
  ares_socket_t sockets[ARES_GETSOCK_MAXNUM];
  const int wanted = ares_getsock(channel, sockets, ARES_GETSOCK_MAXNUM);
  std::vector<pollfd> polled;
  for (int i = 0; i < ARES_GETSOCK_MAXNUM; ++i) {
    short events = 0;
    if (ARES_GETSOCK_READABLE(wanted, i)) events |= POLLIN;
    if (ARES_GETSOCK_WRITABLE(wanted, i)) events |= POLLOUT;
    if (events != 0) polled.push_back({.fd = sockets[i], .events = events});
  }
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - SystemClock().Now());
  timeval longest = {.tv_sec = left.count() / 1000, .tv_usec = left.count() % 1000 * 1000};
  timeval next = {};
  const timeval* const wait = ares_timeout(channel, &longest, &next);
  const int wait_ms = static_cast<int>(wait->tv_sec * 1000 + (wait->tv_usec + 999) / 1000);
  (void)poll(polled.data(), polled.size(), std::max(wait_ms, 0));
  for (const pollfd& one : polled) {
    const bool readable = (one.revents & (POLLIN | POLLERR | POLLHUP)) != 0;
    const bool writable = (one.revents & POLLOUT) != 0;
    if (!readable && !writable) continue;
    ares_process_fd(channel, readable ? one.fd : ARES_SOCKET_BAD,
                    writable ? one.fd : ARES_SOCKET_BAD);
  }
  ares_process_fd(channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD);  // Processes query timeouts.
}

Status ErrorOf(int status, const std::string& name) {
  const std::string text = StrCat("lookup ", name, ": ");
  switch (status) {
    case ARES_ENODATA:
    case ARES_ENOTFOUND:
      return absl::NotFoundError(text + "no such host");
    case ARES_ETIMEOUT:
    case ARES_ECANCELLED:
      return absl::UnavailableError(text + "i/o timeout");
    case ARES_ESERVFAIL:
    case ARES_EREFUSED:
      return absl::UnavailableError(text + "server misbehaving");
    default:
      return absl::UnavailableError(text + ares_strerror(status));
  }
}

StatusOr<QueriesPtr> OpenQueries(const NameServers& servers) {
  ares_channel channel = nullptr;
  int status = ares_library_init(ARES_LIB_INIT_ALL);
  if (status == ARES_SUCCESS) status = ares_init(&channel);
  QueriesPtr owner(channel);
  if (status == ARES_SUCCESS && !servers.addresses.empty()) {
    status = ares_set_servers_ports_csv(channel, servers.addresses.c_str());
  }
  if (status == ARES_SUCCESS) return owner;
  return absl::UnavailableError(
      StrCat("cannot initialize the DNS resolver: ", ares_strerror(status)));
}

}  // namespace

StatusOr<std::vector<SrvRecord>> LookUpSrv(const std::string& name, const NameServers& servers) {
  const TimePoint deadline = SystemClock().Now() + servers.timeout;
  Answer answer;  // Must outlive the channel, whose destruction may still invoke the callback.
  ASSIGN_OR_RETURN(const QueriesPtr channel, OpenQueries(servers));
  ares_search(channel.get(), name.c_str(), kClassIn, kTypeSrv, OnResponse, &answer);
  while (!answer.done) {
    if (SystemClock().Now() < deadline) {
      Step(channel.get(), deadline);
    } else {
      ares_cancel(channel.get());
    }
  }
  if (answer.status == ARES_SUCCESS && answer.records.empty()) answer.status = ARES_ENODATA;
  if (answer.status != ARES_SUCCESS) return ErrorOf(answer.status, name);
  return std::move(answer.records);
}

}  // namespace kvorum::dial
