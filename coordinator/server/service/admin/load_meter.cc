#include "coordinator/server/service/admin/load_meter.h"

#include <algorithm>
#include <cstring>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "coordinator/server/service/writes.h"

namespace synod::service {
namespace {

// In the order of LoadMeter::Measure.
constexpr std::array kRateOfMeasure = {&LoadRates::reads, &LoadRates::writes, &LoadRates::bytes, &LoadRates::watches};

// A parent gets a row if children that each have less than kThinChildShare of its load have kThinSumShare together.
constexpr double kThinChildShare = 0.05;
constexpr double kThinSumShare = 0.25;

// Accepts any bytes. Empty: there is no parent.
std::string_view ParentKey(std::string_view path) {
  const size_t slash = path.rfind('/');
  return path.size() <= 1 || slash == std::string_view::npos ? "" : path.substr(0, std::max<size_t>(slash, 1));
}

std::string ShownPath(std::string_view key, size_t level) {
  std::string path(key.substr(0, kLoadPathBytesMax));
  if (key.size() > kLoadPathBytesMax) path += "...";
  if (level > 0 && path == "/") path.clear();
  for (size_t i = 0; i < level; ++i) path += "/*";
  return path;
}

size_t ContentBytes(const Reply& reply) {
  size_t bytes = reply.data ? reply.data->size() : 0;
  for (const std::string& child : reply.children) bytes += child.size();
  for (const ListEntry& entry : reply.entries) bytes += entry.name.size() + (entry.data ? entry.data->size() : 0);
  return bytes;
}

template <typename Op>
size_t WrittenBytes(const Op& op) {
  if constexpr (requires { op.data; }) {
    return op.data ? op.data->size() : 0;
  } else {
    return 0;
  }
}

// Removes the rows without load and those beyond `limit`, and sorts the rest. `name` breaks ties.
template <typename Row, typename Name>
void KeepBusiest(std::vector<Row>* rows, LoadOrder order, size_t limit, Name name) {
  std::erase_if(*rows, [&](const Row& row) { return row.rates.Of(order) <= 0; });
  const auto end = rows->begin() + static_cast<ptrdiff_t>(std::min(limit, rows->size()));
  std::partial_sort(rows->begin(), end, rows->end(), [&](const Row& a, const Row& b) {
    const double rate_a = a.rates.Of(order), rate_b = b.rates.Of(order);
    return rate_a != rate_b ? rate_a > rate_b : a.*name < b.*name;
  });
  rows->erase(end, rows->end());
}

}  // namespace

double LoadRates::Of(LoadOrder order) const {
  switch (order) {
    case LoadOrder::kReads:
      return reads;
    case LoadOrder::kWrites:
      return writes;
    case LoadOrder::kBytes:
      return bytes;
    case LoadOrder::kWatches:
      return watches;
    case LoadOrder::kOperations:
      break;
  }
  return reads + writes;
}

LoadRates& LoadRates::operator+=(const LoadRates& other) {
  for (double LoadRates::*rate : kRateOfMeasure) this->*rate += other.*rate;
  return *this;
}

LoadMeter::LoadMeter(bool enabled, absl::Duration now) : enabled_(enabled), current_(&periods_.emplace_back()) {
  current_->start = now;
}

void LoadMeter::CountRead(const LoadSource& source, const Operation& operation, const Reply& reply) {
  const auto* multi = std::get_if<MultiRead>(&operation);
  if (multi == nullptr || multi->ops.empty()) {
    return CountOperation(kReads, source, PathOf(operation), ContentBytes(reply));
  }
  for (size_t i = 0; i < multi->ops.size(); ++i) {
    const size_t bytes = i < reply.reads.size() ? ContentBytes(reply.reads[i]) : 0;
    std::visit([&](const auto& op) { CountOperation(kReads, source, op.path, bytes); }, multi->ops[i]);
  }
}

// A write is counted when it arrives, so both branches of a txn count.
void LoadMeter::CountWrite(const LoadSource& source, const Operation& operation) {
  const auto count = [&](const auto& op) { CountOperation(kWrites, source, op.path, WrittenBytes(op)); };
  const auto count_all = [&](const std::vector<TreeOp>& ops) {
    for (const TreeOp& op : ops) std::visit(count, op);
  };
  if (const auto* set = std::get_if<SetDataOp>(&operation)) {
    count(*set);
  } else if (const auto* create = std::get_if<CreateOp>(&operation)) {
    count(*create);
  } else if (const auto* multi = std::get_if<MultiOp>(&operation); multi != nullptr && !multi->ops.empty()) {
    count_all(multi->ops);
  } else if (const auto* txn = std::get_if<TxnOp>(&operation);
             txn != nullptr && !(txn->then_ops.empty() && txn->else_ops.empty())) {
    count_all(txn->then_ops);
    count_all(txn->else_ops);
  } else {
    CountOperation(kWrites, source, PathOf(operation), 0);
  }
}

void LoadMeter::Record(Measure measure, uint64_t weight, const LoadSource& source, std::string_view path) {
  auto& sketches = current_->sketches[measure];
  for (size_t level = 0; level < kPathLevels && !path.empty(); ++level, path = ParentKey(path)) {
    sketches[level].Add(path.substr(0, kLoadPathBytesMax + 1), weight);  // the extra byte shows that it was cut
  }
  const int64_t session = source.session.value();
  client_key_.resize(sizeof session);
  std::memcpy(client_key_.data(), &session, sizeof session);
  client_key_ += source.address.substr(0, kLoadPathBytesMax);
  sketches[kClients].Add(client_key_, weight);
}

void LoadMeter::Advance(absl::Duration now) {
  if (now - current_->start >= kPeriod) {
    current_ = &periods_.emplace_back();
    current_->start = now;
  }
  while (now - periods_.front().start > kWindow) periods_.pop_front();
}

LoadReport LoadMeter::Report(LoadOrder order, size_t limit, absl::Duration now) {
  Advance(now);
  LoadReport report;
  report.enabled = enabled_;
  report.window = std::max(now - periods_.front().start, absl::Seconds(1));
  const double seconds = absl::ToDoubleSeconds(report.window);
  for (const Period& period : periods_) {
    for (size_t measure = 0; measure < kMeasures; ++measure) {
      report.total.*kRateOfMeasure[measure] += static_cast<double>(period.samplers[measure].total()) / seconds;
    }
  }
  report.paths = BusiestPaths(order, limit, seconds);
  report.clients = BusiestClients(order, limit, seconds);
  return report;
}

std::vector<LoadMeter::Row> LoadMeter::Merge(size_t sketch, double seconds) const {
  std::vector<Row> rows;
  absl::flat_hash_map<std::string_view, size_t> positions;
  for (const Period& period : periods_) {
    for (size_t measure = 0; measure < kMeasures; ++measure) {
      const LoadSampler& sampler = period.samplers[measure];
      if (sampler.sampled() == 0) continue;
      // The exact total corrects the sample, so the rows never add up to more than it.
      const double scale = static_cast<double>(sampler.total()) / static_cast<double>(sampler.sampled()) / seconds;
      for (const HeavyKeys::Entry& entry : period.sketches[measure][sketch].entries()) {
        const auto [position, added] = positions.try_emplace(entry.key, rows.size());
        if (added) rows.push_back({entry.key, {}});
        rows[position->second].rates.*kRateOfMeasure[measure] += static_cast<double>(entry.weight) * scale;
      }
    }
  }
  return rows;
}

std::vector<PathLoad> LoadMeter::BusiestPaths(LoadOrder order, size_t limit, double seconds) const {
  std::vector<PathLoad> paths;
  std::vector<Row> children;
  for (size_t level = 0; level < kPathLevels; ++level) {
    std::vector<Row> rows = Merge(level, seconds);
    std::vector<Row> shown = rows;
    if (level > 0) {
      absl::flat_hash_map<std::string_view, std::vector<double>> child_rates;
      for (const Row& child : children) child_rates[ParentKey(child.key)].push_back(child.rates.Of(order));
      std::erase_if(shown, [&](const Row& parent) {
        const double all = parent.rates.Of(order);
        double thin = all;
        for (const double rate : child_rates[parent.key]) thin -= rate >= all * kThinChildShare ? rate : 0;
        return thin < all * kThinSumShare;
      });
    }
    KeepBusiest(&shown, order, limit, &Row::key);
    for (const Row& row : shown) paths.push_back({ShownPath(row.key, level), row.rates});
    children = std::move(rows);
  }
  KeepBusiest(&paths, order, limit, &PathLoad::path);
  return paths;
}

std::vector<ClientLoad> LoadMeter::BusiestClients(LoadOrder order, size_t limit, double seconds) const {
  std::vector<Row> rows = Merge(kClients, seconds);
  KeepBusiest(&rows, order, limit, &Row::key);
  std::vector<ClientLoad> clients;
  clients.reserve(rows.size());
  for (const Row& row : rows) {
    int64_t session = 0;
    std::memcpy(&session, row.key.data(), sizeof session);
    clients.push_back({SessionId(session), std::string(row.key.substr(sizeof session)), {}, row.rates});
  }
  return clients;
}

size_t LoadMeter::memory_bytes() const {
  size_t bytes = periods_.size() * sizeof(Period);
  for (const Period& period : periods_) {
    for (const auto& sketches : period.sketches) {
      for (const HeavyKeys& sketch : sketches) bytes += sketch.memory_bytes();
    }
  }
  return bytes;
}

}  // namespace synod::service
