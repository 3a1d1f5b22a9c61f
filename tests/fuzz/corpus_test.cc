// The kept inputs of the fuzzers, every cut of them, and thousands that differ from them in a few places, as an
// ordinary test.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <string>
#include <vector>

#include "coordinator/base/log.h"
#include "coordinator/base/random.h"
#include "tests/fuzz/targets.h"
#include "tests/support/places.h"
#include "tests/support/search_share.h"

namespace synod::fuzz {
namespace {

const std::filesystem::path kCorpus = SourcePath("tests/fuzz/corpus");

std::string Content(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

// A format that changed leaves old inputs behind, which get no further than its version. Files that have no seed stay
// as they are: a fuzzer found them, or make_corpus.py writes them.
TEST(Corpora, HoldWhatOurEncodersWrite) {
  for (const Target& target : Targets()) {
    if (target.seeds == nullptr) continue;
    for (const Seed& seed : target.seeds()) {
      const std::filesystem::path path = kCorpus / target.name / seed.name;
      if (std::getenv("SYNOD_REWRITE") != nullptr) {
        std::filesystem::create_directories(path.parent_path());
        std::ofstream(path, std::ios::binary) << seed.bytes;
      } else {
        EXPECT_TRUE(Content(path) == seed.bytes)
            << path << ": if the change is meant: SYNOD_REWRITE=1 bin/fuzz_corpus_test";
      }
    }
  }
}

class Corpus : public ::testing::TestWithParam<Target> {
 protected:
  static void SetUpTestSuite() { spdlog::set_level(spdlog::level::off); }  // every cut would be told of
};

std::vector<std::string> Inputs(const Target& target) {
  std::vector<std::filesystem::path> files;
  for (const auto& file : std::filesystem::directory_iterator(kCorpus / target.name)) files.push_back(file.path());
  std::sort(files.begin(), files.end());
  std::vector<std::string> inputs;
  for (const std::filesystem::path& file : files) inputs.push_back(Content(file));
  return inputs;
}

TEST_P(Corpus, RunsWholeAndCut) {
  const Target target = GetParam();
  const std::vector<std::string> inputs = Inputs(target);
  EXPECT_GT(inputs.size(), 1u);
  for (const std::string& input : inputs) {
    EXPECT_LT(input.size(), 4096u) << "kept inputs are small";
    target.run(target, input);
    // A connection costs a server each time, and a snapshot a tree.
    const size_t cuts = target.name == "connection" ? 8 : target.name == "snapshot" ? 64 : input.size() + 1;
    const size_t step = 1 + input.size() / cuts;
    for (size_t cut = 0; cut < input.size(); cut += step) target.run(target, input.substr(0, cut));
  }
}

// Lengths, counts and offsets are where parsers err: bytes become the values at their edges, and pieces of one input
// stand in another.
std::string Mutated(std::string input, const std::vector<std::string>& others, Random& random) {
  for (uint64_t changes = random.Between(1, 4); changes > 0; --changes) {
    const size_t at = random.Below(input.size() + 1);
    const size_t rest = input.size() - at;
    switch (random.Below(5)) {
      case 0:
        if (rest > 0) input[at] ^= static_cast<char>(1 << random.Below(8));
        break;
      case 1: {
        constexpr char kEdges[] = {0, 1, 0x7f, static_cast<char>(0x80), static_cast<char>(0xff)};
        const size_t count = std::min<size_t>(rest, size_t{1} << random.Below(4));
        input.replace(at, count, count, kEdges[random.Below(std::size(kEdges))]);
        break;
      }
      case 2:
        input.erase(at, random.Below(rest + 1));
        break;
      case 3:
        input.insert(at, input.substr(random.Below(input.size() + 1), random.Between(1, 64)));
        break;
      default: {
        const std::string& other = others[random.Below(others.size())];
        input.replace(at, rest, other.substr(std::min(at, other.size())));
      }
    }
  }
  return input.substr(0, 4096);
}

TEST_P(Corpus, RunsWithAFewChanges) {
  const Target target = GetParam();
  const std::vector<std::string> inputs = Inputs(target);
  Random random(1);
  const int runs = SearchShare(target.name == "connection" ? 100 : target.name == "snapshot" ? 300 : 3'000);
  for (int run = 0; run < runs; ++run) {
    target.run(target, Mutated(inputs[random.Below(inputs.size())], inputs, random));
  }
}
INSTANTIATE_TEST_SUITE_P(Targets, Corpus, ::testing::ValuesIn(Targets()),
                         [](const auto& info) { return std::string(info.param.name); });

// scripts/fuzz.sh and CMake take the folders for the list of targets.
TEST(Corpora, ThereIsOneOfEachTarget) {
  std::set<std::string> folders, names;
  for (const auto& folder : std::filesystem::directory_iterator(kCorpus)) folders.insert(folder.path().filename());
  for (const Target& target : Targets()) names.emplace(target.name);
  EXPECT_EQ(folders, names);
}

}  // namespace
}  // namespace synod::fuzz
