#include "coordinator/server/inspect/merge.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

namespace synod::inspect {
namespace {

constexpr size_t kSlowOperationsMax = 200;
constexpr int kWatchersMax = 1000;

// Also 0 for NaN, which would break sorting.
double Plausible(double value) { return value > 0 && value < 1e15 ? value : 0; }

void AddRates(const v1::LoadRates& rates, v1::LoadRates* sum) {
  sum->set_reads(sum->reads() + Plausible(rates.reads()));
  sum->set_writes(sum->writes() + Plausible(rates.writes()));
  sum->set_bytes(sum->bytes() + Plausible(rates.bytes()));
  sum->set_watches(sum->watches() + Plausible(rates.watches()));
}

double RateOf(const v1::LoadRates& rates, v1::LoadOrder order) {
  switch (order) {
    case v1::LOAD_ORDER_READS:
      return rates.reads();
    case v1::LOAD_ORDER_WRITES:
      return rates.writes();
    case v1::LOAD_ORDER_BYTES:
      return rates.bytes();
    case v1::LOAD_ORDER_WATCHES:
      return rates.watches();
    default:
      return rates.reads() + rates.writes();
  }
}

template <typename Key, typename Row>
void CopyBusiest(const std::map<Key, Row>& rows, v1::LoadOrder order, size_t limit,
                 google::protobuf::RepeatedPtrField<Row>* out) {
  std::multimap<double, const Row*> sorted;
  for (const auto& [key, row] : rows) sorted.emplace(-RateOf(row.rates(), order), &row);
  for (const auto& [rate, row] : sorted) {
    if (static_cast<size_t>(out->size()) < limit) *out->Add() = *row;
  }
}

}  // namespace

v1::LoadReply MergeLoad(const Answers& answers, v1::LoadOrder order, size_t limit) {
  v1::LoadReply reply;
  answers.ListMissing(&reply);
  reply.mutable_total();
  std::map<std::string, v1::PathLoad> paths;
  std::map<std::pair<uint32_t, int>, v1::ClientLoad> clients;  // a client has a row for each server that it used
  std::vector<uint32_t> disabled;
  for (const auto& [server, received] : answers.received) {
    const v1::LoadReply& load = received.answer.load();
    if (!load.enabled()) {
      disabled.push_back(server);
      continue;
    }
    reply.set_enabled(true);
    reply.set_window_seconds(std::max(reply.window_seconds(), Plausible(load.window_seconds())));
    AddRates(load.total(), reply.mutable_total());
    for (const v1::PathLoad& row : load.paths()) {
      v1::PathLoad& sum = paths[row.path()];
      sum.set_path(row.path());
      AddRates(row.rates(), sum.mutable_rates());
    }
    for (int i = 0; i < load.clients_size(); ++i) {
      v1::ClientLoad& row = clients[{server, i}] = load.clients(i);
      row.set_server_id(server);
      row.clear_rates();
      AddRates(load.clients(i).rates(), row.mutable_rates());
    }
  }
  if (reply.enabled()) reply.mutable_missing_servers()->Add(disabled.begin(), disabled.end());
  std::sort(reply.mutable_missing_servers()->begin(), reply.mutable_missing_servers()->end());
  CopyBusiest(paths, order, limit, reply.mutable_paths());
  CopyBusiest(clients, order, limit, reply.mutable_clients());
  return reply;
}

v1::SlowReply MergeSlow(const Answers& answers) {
  std::multimap<int64_t, std::pair<uint32_t, const v1::SlowOperation*>, std::greater<>> newest;
  for (const auto& [server, received] : answers.received) {
    for (const v1::SlowOperation& operation : received.answer.slow().operations())
      newest.emplace(operation.time_ms(), std::pair(server, &operation));
  }
  v1::SlowReply reply;
  answers.ListMissing(&reply);
  for (const auto& [time_ms, source] : newest) {
    if (static_cast<size_t>(reply.operations_size()) == kSlowOperationsMax) break;
    v1::SlowOperation* operation = reply.add_operations();
    *operation = *source.second;
    operation->set_server_id(source.first);
    operation->set_duration_ms(Plausible(operation->duration_ms()));
  }
  return reply;
}

v1::WatchersReply MergeWatchers(const Answers& answers) {
  v1::WatchersReply reply;
  answers.ListMissing(&reply);
  for (const auto& [server, received] : answers.received) {
    reply.set_total(reply.total() + received.answer.watchers().total());
    for (const v1::WatcherInfo& watcher : received.answer.watchers().watchers()) {
      if (reply.watchers_size() == kWatchersMax) break;
      v1::WatcherInfo* out = reply.add_watchers();
      *out = watcher;
      out->set_server_id(server);
    }
  }
  return reply;
}

void AddConnections(const Answers& answers, const std::vector<v1::SessionInfo*>& sessions) {
  std::map<uint64_t, std::pair<uint32_t, const v1::PeerConnections::Connection*>> current;
  for (const auto& [server, received] : answers.received) {
    for (const v1::PeerConnections::Connection& connection : received.answer.sessions().connections()) {
      auto& known = current[connection.session()];
      if (known.second == nullptr || connection.generation() > known.second->generation())
        known = {server, &connection};
    }
  }
  for (v1::SessionInfo* session : sessions) {
    const auto found = current.find(session->id());
    if (found == current.end()) continue;
    const auto& [server, connection] = found->second;
    session->set_server_id(server);
    session->set_address(connection->address());
    session->set_protocol(connection->protocol());
    session->set_watches(connection->watches());
  }
}

}  // namespace synod::inspect
