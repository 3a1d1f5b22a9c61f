#include "coordinator/server/service/admin/inspector.h"

#include <algorithm>
#include <map>

#include "coordinator/access/schemes.h"
#include "coordinator/base/check.h"
#include "coordinator/base/host_port.h"

namespace synod::service {
namespace {

std::string AddressAndPort(const ClientConnection& connection) {
  const ConnectionOptions& options = connection.options();
  return options.port == 0 ? options.address : HostPort(options.address, options.port);
}

WatcherKind WatcherKindOf(WatchKind kind) {
  switch (kind) {
    case WatchKind::kChildren:
      return WatcherKind::kChildren;
    case WatchKind::kPersistent:
      return WatcherKind::kPersistent;
    case WatchKind::kPersistentRecursive:
      return WatcherKind::kRecursive;
    case WatchKind::kData:
    case WatchKind::kExists:
      break;
  }
  return WatcherKind::kData;
}

}  // namespace

LoadReport Inspector::Load(LoadOrder order, size_t limit) {
  LoadReport report = deps_.load.Report(order, limit, deps_.clock.Monotonic());
  for (ClientLoad& client : report.clients) {
    if (std::optional<SessionInfo> session = FindSession(client.session)) {
      client.identities = std::move(session->identities);
    }
    const ClientConnection* connection = deps_.connections.FindBySession(client.session);
    if (connection != nullptr && connection->options().address == client.address) {
      client.address = AddressAndPort(*connection);
    }
  }
  return report;
}

SessionInfo Inspector::Describe(const sessions::Session& session) const {
  SessionInfo info{
      session.id(), absl::Milliseconds(session.timeout_ms()), {}, deps_.state.tree().EphemeralCount(session.id())};
  for (const access::Identity& identity : deps_.state.identities().Get(session.identities())) {
    info.identities.push_back((identity.scheme + ":").append(access::DisplayName(identity)));
  }
  return info;
}

SessionPage Inspector::Sessions(std::optional<SessionId> after, size_t limit) const {
  SessionPage page;
  page.total = deps_.state.sessions().count();
  deps_.state.sessions().ForEachAfter(after, [&](const sessions::Session& session) {
    page.more = page.sessions.size() >= limit;
    if (!page.more) page.sessions.push_back(Describe(session));
    return !page.more;
  });
  return page;
}

std::optional<SessionInfo> Inspector::FindSession(SessionId session) const {
  const sessions::Session* stored = deps_.state.sessions().Find(session);
  if (stored == nullptr) return std::nullopt;
  return Describe(*stored);
}

std::optional<ConnectionInfo> Inspector::FindConnection(SessionId session) const {
  ClientConnection* connection = deps_.connections.FindBySession(session);
  if (connection == nullptr) return std::nullopt;
  return ConnectionInfo{session, connection->session().replicated().generation, AddressAndPort(*connection),
                        connection->options().numbers_own_writes ? "grpc" : "zookeeper",
                        deps_.watches.table().PathCountOf(watches::WatcherId(connection->id().value()))};
}

EphemeralPage Inspector::Ephemerals(const access::IdentitySet& who, SessionId session, std::string_view after,
                                    size_t limit) const {
  EphemeralPage page;
  bool more = false;
  page.paths = deps_.state.tree().EphemeralsPage(deps_.state.CallerOf(who), session, "", after,
                                                 std::max<size_t>(limit, 1), tree::kEphemeralPageBytes, &more);
  if (more) page.next = page.paths.back();
  return page;
}

WatcherList Inspector::Watchers(std::string_view path, size_t limit) const {
  WatcherList list;
  deps_.watches.table().VisitWatches(path, [&](watches::WatcherId id, WatchKind kind, std::string_view watched) {
    if (++list.total > limit) return;
    ClientConnection* connection = deps_.connections.Find(ConnectionId(id.value()));
    SYNOD_CHECK(connection != nullptr) << "a watch outlived its connection";
    list.watchers.push_back(
        {connection->session().id, AddressAndPort(*connection), WatcherKindOf(kind), std::string(watched)});
  });
  deps_.streams.ListWatchers(path, limit, &list);
  return list;
}

bool Inspector::MaySee(const access::IdentitySet& who, std::string_view path) const {
  const access::Caller caller = deps_.state.CallerOf(who);
  if (caller.bypass() || path == "/") return true;
  if (!deps_.state.loaded()) return false;
  for (size_t slash = 0; slash != std::string_view::npos; slash = path.find('/', slash + 1)) {
    const tree::Error error = deps_.state.tree().Exists(caller, slash == 0 ? "/" : path.substr(0, slash), nullptr);
    if (error != tree::Error::kOk) return false;
  }
  return true;
}

bool Inspector::MayRead(const access::IdentitySet& who, std::string_view path) const {
  if (!deps_.state.loaded()) return false;
  return deps_.state.tree().Exists(deps_.state.CallerOf(who), path, nullptr) != tree::Error::kNoAuth;
}

backup_records::RecordedBackups Inspector::Backups(const std::string& chroot) const {
  using backup_records::Subject;
  backup_records::RecordedBackups recorded;
  if (!deps_.state.loaded()) return recorded;
  const auto read = [&](const std::optional<Subject>& only) {
    const std::string prefix = only ? backup_records::NamePrefix(*only) : "";
    const tree::PageArgs page{.path = backup_records::kRootPath,
                              .prefix = prefix,
                              .limit = backup_records::kAllRecordsMax,
                              .bytes_max = SIZE_MAX,
                              .with_stat = true,
                              .with_data = true};
    std::vector<tree::PageEntry> entries;
    bool more = false;
    tree::Stat root;
    if (deps_.state.tree().ListPage(access::Caller::Unrestricted(), page, &entries, &more, &root) != tree::Error::kOk)
      return;
    recorded.unread += more ? 1 : 0;
    std::map<Subject, size_t> counts;
    for (const tree::PageEntry& entry : entries) {
      const std::optional<Subject> subject = backup_records::SubjectOf(entry.name);
      if (!subject.has_value() || (only && subject != only)) continue;
      if (++counts[*subject] > backup_records::kRecordsMax) {
        ++recorded.unread;
        continue;
      }
      recorded.backups.push_back({std::string(entry.name), *subject,
                                  backup_records::Record::Decode(entry.data.value_or(""), entry.stat->mtime_ms)});
    }
  };
  if (chroot.empty()) {
    read(std::nullopt);
  } else {
    read(Subject{.topics = false, .chroot = ""});
    read(Subject{.topics = true, .chroot = chroot});
  }
  return recorded;
}

}  // namespace synod::service
