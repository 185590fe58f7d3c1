#include "server/discovery/srv_cluster.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/strip.h>

#include <algorithm>
#include <set>

#include "base/go/go_quote.h"
#include "base/go/urls.h"
#include "base/log/log.h"
#include "base/net/ip_address.h"
#include "base/net/socket_address.h"
#include "base/strings.h"

namespace kvorum::server::discovery {
namespace {

std::string CanonicalName(const std::string& name) {
  return absl::AsciiStrToLower(absl::StripSuffix(name, "."));
}

// Returns "host:port" in a form that is the same for all spellings of the host and the port.
std::string CanonicalPlace(const std::string& host, const std::string& port) {
  const StatusOr<uint16_t> number = ParsePort(port);
  return JoinHostPort(CanonicalIp(host).value_or(CanonicalName(host)),
                      number.ok() ? StrCat(*number) : port);
}

class DomainReader {
 public:
  DomainReader(const DomainQuery& query, const NameService& names) : query_(query), names_(names) {
    for (const std::string& url : query.advertised_urls) {
      const StatusOr<Url> parsed = ParseUrl(url);
      if (!parsed.ok() || parsed->is_unix()) continue;
      own_.push_back({.scheme = parsed->scheme, .places = PlacesOf(parsed->host), .url = url});
    }
  }

  // Adds the members listed in the SRV records of one service.
  Status Read(const std::string& scheme, const std::string& service) {
    std::string full = service;
    if (!query_.service_suffix.empty()) StrAppend(&full, "-", query_.service_suffix);
    const size_t before = members_.size();
    Status status = AddAll(scheme, full);
    if (members_.size() > before) {
      LOG_INFO(StrCat("get cluster for ", service, " SRV"), {"service-scheme", scheme},
               {"service-name", full}, {"server-name", query_.name},
               {"discovery-srv", query_.domain}, {"advertise-peer-urls", query_.advertised_urls},
               {"found-cluster", members_});
      return absl::OkStatus();
    }
    status = Status(status.code(), StrCat("error querying DNS SRV records for _", full, " ",
                                          ToStd(status.message())));
    LOG_INFO(StrCat("get cluster for ", service, " SRV"), {"service-scheme", scheme},
             {"service-name", full}, {"discovery-srv", query_.domain}, {"error", status});
    return status;
  }

  const std::vector<std::string>& members() const { return members_; }
  // Returns a host that must be within the domain but is not, or an empty string if there is none.
  const std::string& stranger() const { return stranger_; }
  bool found_self() const { return found_self_; }

 private:
  struct OwnUrl {
    std::string scheme;
    std::set<std::string> places;
    std::string url;
  };

  bool IsInDomain(const std::string& host) const {
    const std::string domain = CanonicalName(query_.domain);
    const std::string lower = CanonicalName(host);
    return lower == domain || lower.ends_with("." + domain);
  }

  // Returns the canonical "host:port" of the host itself and of each address that it has now.
  std::set<std::string> PlacesOf(const std::string& host_port) const {
    const StatusOr<HostPort> parts = SplitHostPort(host_port);
    if (!parts.ok()) return {};
    std::set<std::string> places = {CanonicalPlace(parts->host, parts->port)};
    const StatusOr<std::vector<std::string>> addresses = names_.addresses(parts->host);
    if (!addresses.ok()) {
      LOG_WARN("failed to resolve URL Host", {"url", host_port}, {"host", parts->host},
               {"error", addresses.status()});
      return places;
    }
    for (const std::string& address : *addresses) {
      places.insert(CanonicalPlace(address, parts->port));
    }
    return places;
  }

  // Adds all records of a service. Returns the status of the last one, or an error if there are
  // none.
  Status AddAll(const std::string& scheme, const std::string& service) {
    const std::string name = StrCat("_", service, "._tcp.", query_.domain);
    ASSIGN_OR_RETURN(const std::vector<dial::SrvRecord> records, names_.records(name));
    Status status = absl::NotFoundError(StrCat("lookup ", name, ": no such host"));
    for (const dial::SrvRecord& record : records) status = Add(record, scheme, service);
    return status;
  }

  Status Add(const dial::SrvRecord& record, const std::string& scheme, const std::string& service) {
    const std::string place = JoinHostPort(record.target, std::to_string(record.port));
    if (query_.by_system_cas && scheme == "https" && !IsInDomain(record.target)) {
      stranger_ = place;
    }
    const std::set<std::string> places = PlacesOf(place);
    const auto own = std::find_if(own_.begin(), own_.end(), [&](const OwnUrl& url) {
      return std::any_of(places.begin(), places.end(),
                         [&](const auto& one) { return url.places.contains(one); });
    });
    if (own == own_.end()) {
      members_.push_back(StrCat(others_++, "=", scheme, "://", place));
      return absl::OkStatus();
    }
    if (own->scheme != scheme) {
      return absl::InvalidArgumentError(
          StrCat("bootstrap at ", scheme, "://", place, " from DNS for ", service,
                 " has scheme mismatch with expected peer ", own->url));
    }
    found_self_ = true;
    members_.push_back(StrCat(query_.name, "=", scheme, "://", place));
    return absl::OkStatus();
  }

  const DomainQuery& query_;
  const NameService& names_;
  std::vector<OwnUrl> own_;
  std::vector<std::string> members_;
  std::string stranger_;
  bool found_self_ = false;
  int others_ = 0;
};

}  // namespace

StatusOr<std::string> ClusterOfDomain(const DomainQuery& query, const NameService& names) {
  DomainReader reader(query, names);
  const Status secure = reader.Read("https", "etcd-server-ssl");
  const Status plain = reader.Read("http", "etcd-server");
  if (reader.members().empty()) {
    return Status(secure.code(), StrCat(ToStd(secure.message()), "\n", ToStd(plain.message())));
  }
  for (const std::string& member : reader.members()) {
    LOG_INFO("got bootstrap from DNS for etcd-server", {"node", member});
  }
  if (!reader.stranger().empty()) {
    return absl::FailedPreconditionError(StrCat(
        reader.stranger(), " in SRV records is outside the domain --discovery-srv=", query.domain,
        ", which requires --peer-trusted-ca-file"));
  }
  if (query.requires_self && !reader.found_self()) {
    return absl::NotFoundError(
        StrCat("cannot find local etcd member ", GoQuote(query.name), " in SRV records"));
  }
  return absl::StrJoin(reader.members(), ",");
}

}  // namespace kvorum::server::discovery
