#include "coordinator/client/host_names.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace synod::client {
namespace {

bool IsIpv6(const std::string& ip) { return ip.find(':') != std::string::npos; }

bool IsIpAddress(const std::string& host) {
  in6_addr binary{};
  if (!IsIpv6(host)) return inet_pton(AF_INET, host.c_str(), &binary) == 1;
  return inet_pton(AF_INET6, host.substr(0, host.find('%')).c_str(), &binary) == 1;
}

std::string Bracketed(const std::string& host) { return IsIpv6(host) ? "[" + host + "]" : host; }

std::string Unbracketed(const std::string& host) {
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

// Name servers rotate their answers, which could undo our own rotation, so each family is sorted. The preferred family
// stays in front; returns its size.
size_t SortByFamily(std::vector<std::string>* ips) {
  const auto preferred = [ipv6 = IsIpv6(ips->front())](const std::string& ip) { return IsIpv6(ip) == ipv6; };
  std::sort(ips->begin(), ips->end());
  ips->erase(std::unique(ips->begin(), ips->end()), ips->end());
  const auto others = std::stable_partition(ips->begin(), ips->end(), preferred);
  return static_cast<size_t>(others - ips->begin());
}

}  // namespace

ServerAddress ServerAddress::Parse(std::string_view text) {
  const size_t colon = text.rfind(':');
  const std::string front(text.substr(0, colon));
  ServerAddress address{Unbracketed(front), {}, std::string(colon == text.npos ? "" : text.substr(colon + 1))};
  std::vector<std::string> parts = absl::StrSplit(front, '@');
  for (std::string& part : parts) part = Unbracketed(part);
  const auto first_ip = parts.begin() + (parts.size() > 1 ? 1 : 0);
  if (std::all_of(first_ip, parts.end(), IsIpAddress)) {
    address.host = parts.front();
    address.ips.assign(first_ip, parts.end());
  }
  return address;
}

std::string ServerAddress::ToString() const {
  std::string text = Bracketed(host);
  for (const std::string& ip : ips) {
    if (ip != host) absl::StrAppend(&text, "@", Bracketed(ip));
  }
  return absl::StrCat(text, ":", port);
}

std::string ServerAddress::HostAndPort() const { return absl::StrCat(Bracketed(host), ":", port); }

// A target has one family. gRPC connects to a mapped IPv4 address even on a host without IPv6.
std::string ServerAddress::GrpcTarget() const {
  const bool ipv6 = std::any_of(ips.begin(), ips.end(), IsIpv6);
  const auto append = [&](std::string* out, const std::string& ip) {
    const std::string mapped = ipv6 && !IsIpv6(ip) ? "::ffff:" + ip : ip;
    absl::StrAppend(out, absl::StrReplaceAll(Bracketed(mapped), {{"%", "%25"}}), ":", port);
  };
  return absl::StrCat(ipv6 ? "ipv6:" : "ipv4:", absl::StrJoin(ips, ",", append));
}

absl::StatusOr<std::vector<std::string>> LookUpHost(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = getaddrinfo(host.c_str(), nullptr, &hints, &found))
    return error == EAI_NONAME ? absl::NotFoundError(gai_strerror(error)) : absl::UnavailableError(gai_strerror(error));
  std::vector<std::string> ips;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) == 0)
      ips.emplace_back(text.data());
  }
  freeaddrinfo(found);
  if (ips.empty()) return absl::NotFoundError("it has no address");
  return ips;
}

std::vector<std::string> ServersBehind(const std::string& address) {
  const ServerAddress name = ServerAddress::Parse(address);
  if (!name.ips.empty()) return {address};
  absl::StatusOr<std::vector<std::string>> ips = LookUpHost(name.host);
  if (!ips.ok()) return {address};
  SortByFamily(&*ips);
  std::vector<std::string> ipv4;
  std::vector<std::string> ipv6;
  for (const std::string& ip : *ips)
    (IsIpv6(ip) ? ipv6 : ipv4).push_back(ServerAddress{name.host, {ip}, name.port}.ToString());
  // A server with an address of each family, such as localhost, counts once.
  if (std::max(ipv4.size(), ipv6.size()) == 1) return {address};
  return ipv6.size() > ipv4.size() ? ipv6 : ipv4;
}

// Lets a look-up thread post to a loop that may be gone.
struct HostLookups::Mailbox {
  std::mutex mutex;
  absl::AnyInvocable<void(Task) const> post;  // guarded by mutex; null once the owner is destroyed
};

HostLookups::HostLookups(absl::AnyInvocable<void(Task) const> post, uint64_t seed, LookUp look_up)
    : mailbox_(std::make_shared<Mailbox>()), look_up_(std::move(look_up)), random_(seed) {
  mailbox_->post = std::move(post);
}

HostLookups::~HostLookups() {
  const std::lock_guard lock(mailbox_->mutex);
  mailbox_->post = nullptr;
}

void HostLookups::Resolve(const std::string& address, absl::Duration timeout, absl::Duration now, Done done) {
  ServerAddress parsed = ServerAddress::Parse(address);
  if (!parsed.ips.empty()) return done(std::move(parsed));
  Name& name = names_[address];
  if (name.asked_at == absl::InfiniteDuration()) {
    name.asked_at = now;
    std::thread([this, mailbox = mailbox_, look_up = look_up_, host = parsed.host, address] {
      absl::StatusOr<std::vector<std::string>> answer = look_up(host);
      const std::lock_guard lock(mailbox->mutex);
      if (mailbox->post != nullptr)
        mailbox->post(
            [this, address, answer = std::move(answer)]() mutable { OnLookedUp(address, std::move(answer)); });
    }).detach();
  }
  const absl::Duration until = now + timeout;
  name.waiters.push_back(
      {name.ips.empty() ? until : std::min(until, name.asked_at + kFreshAnswerWait), std::move(done)});
}

void HostLookups::OnLookedUp(const std::string& address, absl::StatusOr<std::vector<std::string>> answer) {
  Name& name = names_.at(address);
  name.asked_at = absl::InfiniteDuration();
  const std::string why(answer.status().message());
  if (absl::IsNotFound(answer.status())) name.ips.clear();
  if (answer.ok()) {
    const size_t preferred = SortByFamily(&*answer);
    if (name.ips.empty()) name.turn = random_.Below(preferred);  // clients spread over the servers
    name.ips = *std::move(answer);
  }
  for (Waiter& waiter : std::exchange(name.waiters, {})) Answer(address, std::move(waiter.done), why);
}

void HostLookups::AnswerOverdue(absl::Duration now) {
  for (auto& [address, name] : names_) {
    std::vector<Done> overdue;  // a callback may add waiters
    for (Waiter& waiter : name.waiters) {
      if (waiter.until <= now) overdue.push_back(std::move(waiter.done));
    }
    std::erase_if(name.waiters, [now](const Waiter& waiter) { return waiter.until <= now; });
    for (Done& done : overdue) Answer(address, std::move(done), "the name server did not answer in time");
  }
}

void HostLookups::Answer(const std::string& address, Done done, std::string_view why) {
  Name& name = names_.at(address);
  ServerAddress found = ServerAddress::Parse(address);
  if (name.ips.empty())
    return done(absl::UnavailableError(absl::StrCat("cannot resolve ", found.host, ": ", std::string(why))));
  const auto first = name.ips.begin() + static_cast<ptrdiff_t>(name.turn++ % name.ips.size());
  std::rotate_copy(name.ips.begin(), first, name.ips.end(), std::back_inserter(found.ips));
  done(std::move(found));
}

absl::Duration HostLookups::NextDeadline() const {
  absl::Duration next = absl::InfiniteDuration();
  for (const auto& [address, name] : names_) {
    for (const Waiter& waiter : name.waiters) next = std::min(next, waiter.until);
  }
  return next;
}

size_t HostLookups::most_addresses() const {
  size_t most = 1;
  for (const auto& [address, name] : names_) most = std::max(most, name.ips.size());
  return most;
}

}  // namespace synod::client
