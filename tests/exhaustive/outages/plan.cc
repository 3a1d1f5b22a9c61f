#include "tests/exhaustive/outages/plan.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace synod::sim {
namespace {

void AppendMachine(std::string* text, int machine) {
  absl::StrAppend(text, machine == kEnsembleMachine ? "ensemble" : absl::StrCat(machine));
}

std::vector<std::vector<Restart::Phase>> AllStarts() {
  std::vector<std::vector<Restart::Phase>> all;
  std::vector<int> order = {kEnsembleMachine, 1, 2, 3};
  do {
    const int first = order[0], second = order[1], third = order[2], last = order[3];
    all.push_back({{.starts = order}});
    if (last != kEnsembleMachine) all.push_back({{.starts = {first, second, third}}, {.starts = {last}}});
    if (first != kEnsembleMachine) continue;
    all.push_back({{.starts = {first, second}}, {.starts = {third}}, {.starts = {last}}});
    all.push_back({{.starts = {first, second}}, {.starts = {third, last}, .crashes = {second}}, {.starts = {second}}});
  } while (std::ranges::next_permutation(order).found);
  return all;
}

}  // namespace

std::string Shutdown::ToString() const {
  const auto append = [this](std::string* text, int machine) {
    AppendMachine(text, machine);
    if (machine != kEnsembleMachine) *text += clean.at(machine - 1) ? " cleanly" : " by a crash";
  };
  return absl::StrCat("controller ", controller, "; stop ", absl::StrJoin(order, ", ", append));
}

std::string Restart::ToString() const {
  static constexpr std::array kDisks = {"an intact disk", "an empty disk", "an old copy of its disk",
                                        "a recent copy of its disk"};
  const auto append = [](std::string* text, const Phase& phase) {
    for (const int id : phase.crashes) absl::StrAppend(text, "crash ", id, " and ");
    absl::StrAppend(text, "start ", absl::StrJoin(phase.starts, ", ", AppendMachine));
  };
  const std::string fault = absl::StrCat("broker ", broker, " has ", kDisks.at(static_cast<size_t>(disk)), "; ");
  return absl::StrCat(disk == Disk::kIntact ? "" : fault, absl::StrJoin(phases, "; later ", append));
}

std::vector<Shutdown> AllShutdowns() {
  std::vector<Shutdown> all;
  for (int position = 0; position <= kOutageBrokers; ++position) {
    for (unsigned manners = 0; manners < 1U << kOutageBrokers; ++manners) {
      Shutdown shutdown{.order = {1, 2, 3}, .controller = static_cast<int>(all.size()) % kOutageBrokers + 1};
      shutdown.order.insert(shutdown.order.begin() + position, kEnsembleMachine);
      for (size_t i = 0; i < shutdown.clean.size(); ++i) shutdown.clean[i] = (manners >> i & 1U) != 0;
      all.push_back(shutdown);
    }
  }
  return all;
}

std::vector<Restart> AllRestarts() {
  std::vector<Restart> all;
  for (const std::vector<Restart::Phase>& phases : AllStarts()) {
    all.push_back({phases});
    for (const auto disk : {Restart::Disk::kEmpty, Restart::Disk::kOldCopy, Restart::Disk::kRecentCopy}) {
      for (int broker = 1; broker <= kOutageBrokers; ++broker) all.push_back({phases, disk, broker});
    }
  }
  return all;
}

}  // namespace synod::sim
