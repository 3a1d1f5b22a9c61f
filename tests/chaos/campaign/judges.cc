#include "tests/chaos/campaign/judges.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace synod::testing {

std::string JudgeEras(const std::vector<EraWrite>& writes, const std::map<std::string, int64_t>& there) {
  std::string wrong;
  EraWrite highest, before_era;
  for (const EraWrite& write : writes) {
    if (write.era != highest.era) before_era = highest;
    const auto expect = [&](bool holds, const char* otherwise) {
      if (!holds) absl::StrAppend(&wrong, "write ", write.name, " of era ", write.era, " ", otherwise, "\n");
    };
    const auto found = there.find(write.name);
    expect(write.may_be_lost || (found != there.end() && found->second == write.czxid), "is lost");
    expect(write.name > highest.name, "repeats a sequence number");
    expect(write.czxid > highest.czxid, "repeats a zxid");
    expect(write.session > before_era.session, "repeats a session id");
    highest = {write.era, std::max(highest.name, write.name), std::max(highest.czxid, write.czxid),
               std::max(highest.session, write.session), false};
  }
  return wrong;
}

std::string JudgeElements(const ElementsSeen& seen) {
  std::string wrong;
  std::map<std::string, int> times;
  for (const std::string& element : seen.there) ++times[element];
  for (const auto& [element, count] : times) {
    if (count > 1) absl::StrAppend(&wrong, "element ", element, " is there ", count, " times\n");
    if (!seen.acknowledged.contains(element) && !seen.unknown.contains(element)) {
      absl::StrAppend(&wrong, "element ", element, " is there, and was refused or never added\n");
    }
  }
  for (const std::string& element : seen.acknowledged) {
    if (!times.contains(element)) absl::StrAppend(&wrong, "the acknowledged element ", element, " is gone\n");
  }
  return wrong;
}

std::string JudgeTenures(std::vector<Tenure> tenures) {
  const auto print = [](const Tenure& t) {
    return absl::StrCat("client ", t.holder, " with token ", t.token, " from ", t.from, " to ", t.until);
  };
  std::sort(tenures.begin(), tenures.end(), [](const Tenure& a, const Tenure& b) { return a.from < b.from; });
  std::string wrong;
  for (size_t i = 1; i < tenures.size(); ++i) {
    const Tenure &before = tenures[i - 1], &after = tenures[i];
    if (after.from <= before.until) {
      absl::StrAppend(&wrong, "two held the lock: ", print(before), ", ", print(after), "\n");
    }
    if (after.token <= before.token) {
      absl::StrAppend(&wrong, "the token did not rise: ", print(before), ", ", print(after), "\n");
    }
  }
  return wrong;
}

void MessagesRead::Merge(const MessagesRead& other) {
  for (const auto& [place, read] : other.messages) {
    const auto [known, fresh] = messages.emplace(place, read);
    if (!fresh && known->second != read) known->second.insert(known->second.end(), read.begin(), read.end());
  }
  if (!other.trouble.empty()) trouble = other.trouble;
}

std::string JudgeMessages(const std::map<MessagePlace, std::string>& acknowledged, const MessagesRead& log,
                          const MessagesRead& meanwhile) {
  std::string wrong;
  const auto print = [](const MessagePlace& place) {
    return absl::StrCat("partition ", place.first, " offset ", place.second);
  };
  for (const MessagesRead* read : {&log, &meanwhile}) {
    if (!read->trouble.empty()) absl::StrAppend(&wrong, read->trouble, "\n");
    std::map<int32_t, int64_t> next;
    for (const auto& [place, messages] : read->messages) {
      if (place.second != next[place.first]++) {
        absl::StrAppend(&wrong, "there is nothing before ", print(place), "\n");
        next[place.first] = place.second + 1;
      }
      if (messages.size() != 1)
        absl::StrAppend(&wrong, print(place), " was read ", messages.size(), " times: ", absl::StrJoin(messages, ", "),
                        "\n");
    }
  }
  for (const auto& [place, message] : acknowledged) {
    const auto there = log.messages.find(place);
    if (there == log.messages.end()) {
      absl::StrAppend(&wrong, "the acknowledged message ", message, " is gone from ", print(place), "\n");
    } else if (there->second.front() != message) {
      absl::StrAppend(&wrong, print(place), " holds ", there->second.front(), ", not ", message, "\n");
    }
  }
  for (const auto& [place, messages] : meanwhile.messages) {
    const auto there = log.messages.find(place);
    if (there == log.messages.end() || there->second.front() != messages.front()) {
      absl::StrAppend(&wrong, "a consumer read ", messages.front(), " at ", print(place), ", which is not there now\n");
    }
  }
  return wrong;
}

namespace {

// Where each element ends, in bytes.
std::map<std::string_view, size_t> EndsOf(const std::string& elements, std::string* wrong) {
  std::map<std::string_view, size_t> ends;
  for (size_t begin = 0, end = 0; begin < elements.size(); begin = end) {
    end = std::min(elements.find(' ', begin), elements.size() - 1) + 1;
    const auto element = std::string_view(elements).substr(begin, end - begin);
    if (!ends.emplace(element, end).second)
      absl::StrAppend(wrong, "element ", std::string(element), "is there twice\n");
  }
  return ends;
}

// How long the list was, in bytes, right before a call took effect and right after it.
struct Step {
  const ListCall* call;
  size_t before, after;
};

std::string JudgeOneList(const std::vector<const ListCall*>& calls, const std::string& final) {
  std::string wrong;
  std::map<std::string_view, size_t> unexplained = EndsOf(final, &wrong);
  const std::map<std::string_view, size_t> ends = unexplained;
  std::vector<Step> steps;
  for (const ListCall* call : calls) {
    const std::string& elements = call->elements;
    if (!call->append) {
      if (final.compare(0, elements.size(), elements) != 0) absl::StrAppend(&wrong, "read and gone: ", elements, "\n");
      steps.push_back({call, elements.size(), elements.size()});
      continue;
    }
    const auto end = ends.find(elements);
    if (end != ends.end()) steps.push_back({call, end->second - elements.size(), end->second});
    if (end == ends.end() && call->returned != ListCall::kNever)
      absl::StrAppend(&wrong, "the acknowledged element ", elements, "is gone\n");
    unexplained.erase(elements);
  }
  for (const auto& [element, end] : unexplained) {
    absl::StrAppend(&wrong, "element ", std::string(element), "is there, and was refused or never appended\n");
  }
  // Whoever begins after another has ended sees no less than that.
  std::vector<Step> ended = steps;
  std::sort(steps.begin(), steps.end(), [](const Step& a, const Step& b) { return a.call->invoked < b.call->invoked; });
  std::sort(ended.begin(), ended.end(),
            [](const Step& a, const Step& b) { return a.call->returned < b.call->returned; });
  const Step* longest = nullptr;
  auto next = ended.begin();
  for (const Step& step : steps) {
    for (; next != ended.end() && next->call->returned < step.call->invoked; ++next) {
      if (longest == nullptr || next->after > longest->after) longest = &*next;
    }
    if (longest == nullptr || step.before >= longest->after) continue;
    absl::StrAppend(&wrong, step.call->append ? "an append" : "a read", " that began at ", step.call->invoked, " met ",
                    step.before, " bytes, and there had been ", longest->after, " at ", longest->call->returned, "\n");
  }
  return wrong;
}

}  // namespace

std::string JudgeLists(const std::vector<ListCall>& calls, const std::map<std::string, std::string>& in_the_end) {
  std::map<std::string, std::vector<const ListCall*>> by_list;
  for (const ListCall& call : calls) by_list[call.list].push_back(&call);
  std::string wrong;
  for (const auto& [list, own] : by_list) {
    const auto final = in_the_end.find(list);
    const std::string found = JudgeOneList(own, final == in_the_end.end() ? "" : final->second);
    if (!found.empty()) absl::StrAppend(&wrong, list, ":\n", found);
  }
  return wrong;
}

std::string JudgeCopy(const CopySeen& seen) {
  int64_t next = 0;
  for (const std::string& input : seen.output) {
    if (input != absl::StrCat(next)) return absl::StrCat("the output has ", input, " in place of input ", next, "\n");
    ++next;
  }
  if (next != seen.position)
    return absl::StrCat(next, " inputs were copied, but the group's offset is ", seen.position, "\n");
  if (next < seen.acknowledged) return absl::StrCat("the commit up to input ", seen.acknowledged, " is lost\n");
  return "";
}

}  // namespace synod::testing
