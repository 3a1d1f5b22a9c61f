// P9: the encrypting store, its key file, and its refusal of wrong keys and of stores of the other kind.
#include "coordinator/cli/stores/encrypted_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "coordinator/cli/stores/object_cipher.h"
#include "coordinator/cli/stores/request_queue.h"
#include "tests/support/hex.h"
#include "tests/support/memory_store.h"
#include "tests/support/temporary_file.h"

namespace synod::stores {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class EncryptedStoreTest : public ::testing::Test {
 protected:
  using Objects = std::map<std::string, std::string>;
  static constexpr size_t kSegment = 16 << 10, kSealedSegment = kSegment + 16, kTrailer = 51;

  static std::string Key(char digit) { return std::string(64, digit) + "\n"; }
  static std::string Text(size_t size) {
    std::string text;
    while (text.size() < size) absl::StrAppend(&text, "record-", text.size());
    return text.substr(0, size);
  }

  // A new process, on what the previous one has left. Empty `keys`: it has no key file.
  void Open(const std::string& keys) {
    auto memory = std::make_unique<MemoryStore>();
    if (memory_ != nullptr) memory->objects = memory_->objects;
    memory_ = memory.get();
    key_file_.Replace(keys);
    store_ =
        *WithEncryption(std::move(memory), {.location = "",
                                            .key_file = keys.empty() ? "" : key_file_.path(),
                                            .warn = [this](const std::string& text) { warnings_.push_back(text); }});
  }
  std::string& Stored(const std::string& name) { return memory_->objects["synod-encrypted/" + name]; }
  std::string Read(const std::string& name, size_t tail = 0) {
    const absl::StatusOr<std::string> bytes = store_->Get(name, tail);
    return bytes.ok() ? *bytes : bytes.status().ToString();
  }
  bool IsDamaged(const std::string& name, size_t tail = 0) {
    return Read(name, tail).starts_with("DATA_LOSS: memory/synod-encrypted/" + name + " is damaged: ");
  }
  void ExpectRefused(const std::string& text, bool reading = true) {
    const Objects before = memory_->objects;
    std::vector<absl::Status> results = {store_->Put("ensemble/new", "x"), store_->Delete("points/a")};
    if (reading) {
      results.push_back(store_->Get("points/absent", 0).status());
      results.push_back(store_->List("points/", [](const std::string&) { return absl::OkStatus(); }));
    }
    for (const absl::Status& status : results) {
      EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
      EXPECT_THAT(status.message(), HasSubstr(text));
    }
    EXPECT_EQ(memory_->objects, before);
  }
  void LoseAllBut(const std::string& name) {
    std::erase_if(memory_->objects, [&](const auto& object) { return object.first != "synod-encrypted/" + name; });
  }

  const testing::TemporaryFile key_file_{""};
  MemoryStore* memory_ = nullptr;
  std::unique_ptr<ObjectStore> store_;
  std::vector<std::string> warnings_;
};

TEST_F(EncryptedStoreTest, ATailOfAnyLengthTakesOneRequest) {
  Open(Key('a'));
  for (const size_t size : {0UL, 1UL, 300UL, kSegment - 1, kSegment, kSegment + 1, 2 * kSegment, 3 * kSegment + 7}) {
    const std::string name = absl::StrCat("chunks/", size), text = Text(size);
    ASSERT_EQ(store_->Put(name, text), absl::OkStatus());
    EXPECT_THAT(Stored(name), Not(HasSubstr("record-")));
    std::vector<size_t> tails = {SIZE_MAX, size, size + 1};
    for (size_t tail = 0; size == 300 && tail < size; ++tail) tails.push_back(tail);
    for (size_t edge = kSegment; edge <= 4 * kSegment; edge += kSegment)
      tails.insert(tails.end(), {edge - 1, edge, edge + 1});
    for (const size_t tail : tails) {
      const int64_t calls = memory_->calls;
      ASSERT_EQ(Read(name, tail), tail == 0 || tail > size ? text : text.substr(size - tail)) << size << " " << tail;
      ASSERT_EQ(memory_->calls, calls + 1);
    }
  }
  EXPECT_EQ(EncryptedTailBytes(4096), kSealedSegment + kTrailer);
}

TEST_F(EncryptedStoreTest, EveryChangedByteAndEveryTruncationIsDamage) {
  Open(Key('a'));
  ASSERT_EQ(store_->Put("chunks/a", Text(200)), absl::OkStatus());
  const std::string good = Stored("chunks/a");
  for (size_t i = 0; i < good.size(); ++i) {
    std::string flipped = good;
    flipped[i] = static_cast<char>(flipped[i] ^ 1 << i % 8);
    for (const std::string& bad : {flipped, good.substr(0, i), good.substr(i + 1), good.substr(0, i + 1) + good}) {
      Stored("chunks/a") = bad;
      ASSERT_TRUE(IsDamaged("chunks/a") && IsDamaged("chunks/a", 1)) << i << " " << Read("chunks/a");
    }
  }
}

TEST_F(EncryptedStoreTest, SegmentsAndObjectsCannotBeMovedOrReplacedByPlaintext) {
  Open(Key('a'));
  const std::string text(3 * kSegment, 'x');
  ASSERT_EQ(store_->Put("chunks/a", text), absl::OkStatus());
  const std::string earlier = Stored("chunks/a");
  ASSERT_EQ(store_->Delete("chunks/a"), absl::OkStatus());
  for (const char* name : {"chunks/a", "chunks/b"}) ASSERT_EQ(store_->Put(name, text), absl::OkStatus());
  const std::string a = Stored("chunks/a"), b = Stored("chunks/b"), end = a.substr(3 * kSealedSegment);
  const auto part = [](const std::string& object, size_t i) {
    return object.substr(i * kSealedSegment, kSealedSegment);
  };
  for (const std::string& bad :
       {b, text, part(a, 0) + part(a, 2) + part(a, 1) + end, part(a, 0) + part(a, 1) + end,
        part(a, 0) + part(a, 1) + part(b, 2) + end, part(a, 0) + part(a, 1) + part(earlier, 2) + end}) {
    Stored("chunks/a") = bad;
    EXPECT_TRUE(IsDamaged("chunks/a") && IsDamaged("chunks/a", 10));
  }
  for (const std::string& bad : {a.substr(kSealedSegment), part(a, 1) + a.substr(kSealedSegment), part(a, 0) + a}) {
    Stored("chunks/a") = bad;
    EXPECT_TRUE(IsDamaged("chunks/a"));
    EXPECT_EQ(Read("chunks/a", 3), "xxx");
  }
}

TEST_F(EncryptedStoreTest, AnObjectOfVersion1StaysReadable) {
  Open(Key('a'));
  Stored("points/a") = BytesOfHex(
      "0b663affe9cc9504f20cdef5a05edb55f31ff88d099aea8eff000102030405060708090a0b0c0d0e0f376364656430323630623132396566"
      "6309000000010000005cb6428553594e4f44454f");
  EXPECT_EQ(Read("points/a"), "version 1");
}

TEST_F(EncryptedStoreTest, NamesAreListedAsTheyWerePut) {
  Open(Key('a'));
  for (const char* name : {"points/a", "points/b", "chunks/c"}) ASSERT_EQ(store_->Put(name, ""), absl::OkStatus());
  std::string names;
  const auto add = [&](const std::string& name) {
    names += name + " ";
    return store_->Get(name, 0).status();
  };
  EXPECT_EQ(store_->List("points/", add), absl::OkStatus());
  EXPECT_EQ(store_->ListAfter("points/", "points/a", add), absl::OkStatus());
  EXPECT_EQ(names, "points/a points/b points/b ");
  EXPECT_TRUE(absl::IsNotFound(store_->Get("ensemble/lineage", 0).status()));
}

TEST_F(EncryptedStoreTest, AWrongOrMissingKeyChangesNothingEvenIfTheMarkersAreLost) {
  Open(Key('a'));
  ASSERT_EQ(store_->Put("points/a", "secret"), absl::OkStatus());
  const Objects complete = memory_->objects;
  for (const bool lost : {false, true}) {
    if (lost) LoseAllBut("points/a");
    if (lost) Stored("chunks/damaged") = "x";
    Open(Key('b'));
    ExpectRefused("wrong key: memory/ was encrypted with the key ");
    Open("");
    ExpectRefused("memory/ is encrypted; name its keys with --key-file");
  }
  Open(Key('a'));
  ASSERT_EQ(store_->Delete("chunks/damaged"), absl::OkStatus());
  EXPECT_EQ(memory_->objects, complete);
}

TEST_F(EncryptedStoreTest, AKeyIsRefusedWhereThereIsPlaintext) {
  for (const char* name : {"points/a", "chunks/a/1", "ensemble/a/1", "ensemble/lineage"}) {
    Open(Key('a'));
    memory_->objects = {{name, "plain"}};
    ExpectRefused(absl::StrCat("not encrypted, such as ", name, "; encryption needs a new store"));
  }
  memory_->objects.clear();
  ASSERT_EQ(store_->Put("points/a", ""), absl::OkStatus());
  Open(Key('a'));
  memory_->objects["points/b"] = "plain";
  ExpectRefused("not encrypted, such as points/b; stop the backup that writes them");
}

TEST_F(EncryptedStoreTest, AWriterThatBeganOnAnEmptyStoreLooksAgainBeforeItWrites) {
  Open(Key('a'));
  ASSERT_EQ(store_->Put("points/a", ""), absl::OkStatus());
  const Objects encrypted = memory_->objects;
  for (const std::string& keys : {Key('b'), std::string()}) {
    memory_->objects.clear();
    Open(keys);
    ASSERT_TRUE(absl::IsNotFound(store_->Get("points/a", 0).status()));
    memory_->objects = encrypted;
    ExpectRefused("encrypted", /*reading=*/false);
  }
}

TEST_F(EncryptedStoreTest, AWriterThatFindsTheStoreEmptiedMarksItAgain) {
  Open(Key('a'));
  ASSERT_EQ(store_->Put("points/a", "x"), absl::OkStatus());
  const std::vector<std::string> names = memory_->Names("");
  for (const bool lists : {true, false}) {
    memory_->objects.clear();
    if (lists) {
      EXPECT_EQ(store_->List("points/", [](const std::string&) { return absl::OkStatus(); }), absl::OkStatus());
    } else {
      EXPECT_THAT(Read("points/a"), HasSubstr("NOT_FOUND"));
    }
    ASSERT_EQ(store_->Put("points/a", "x"), absl::OkStatus());
    EXPECT_EQ(memory_->Names(""), names);
  }
}

TEST_F(EncryptedStoreTest, AStoreWhoseFirstWriteFailedAnywhereCanBeContinued) {
  Open(Key('a'));
  ASSERT_EQ(store_->Put("points/a", "1"), absl::OkStatus());
  const int64_t calls = memory_->calls;
  for (int64_t i = 0; i < 2 * calls; ++i) {
    memory_->objects.clear();
    Open(Key('a'));
    memory_->failing_call = i / 2;
    memory_->failure_takes_effect = i % 2 == 1;
    ASSERT_TRUE(absl::IsUnavailable(store_->Put("points/a", "1"))) << i;
    Open(Key('a'));
    ASSERT_EQ(store_->Put("points/b", "2"), absl::OkStatus()) << i;
    EXPECT_TRUE(memory_->objects.contains("ensemble/lineage") && memory_->Names("points/").size() == 1) << i;
  }
}

TEST_F(EncryptedStoreTest, ARunningWriterTakesANewKeyAndRewritesNothing) {
  Open(Key('a'));
  ASSERT_EQ(store_->Put("points/a", "old"), absl::OkStatus());
  const std::string old = Stored("points/a");
  key_file_.Replace(Key('a') + "bbbb");
  for (const char* name : {"points/b", "points/c"}) ASSERT_EQ(store_->Put(name, "old"), absl::OkStatus());
  EXPECT_THAT(warnings_, ::testing::ElementsAre(HasSubstr("line 2 is not a key")));
  key_file_.Replace(Key('b'));
  ExpectRefused("wrong key", /*reading=*/false);
  key_file_.Replace(Key('a') + Key('b'));
  ASSERT_EQ(store_->Put("points/d", "new"), absl::OkStatus());
  EXPECT_EQ(Read("points/a") + Read("points/d"), "oldnew");
  EXPECT_EQ(Stored("points/a"), old);

  for (const auto& [digit, opens, closed] : {std::tuple('a', "points/c", "points/d"), {'b', "points/d", "points/a"}}) {
    warnings_.clear();
    Open(Key(digit));
    EXPECT_EQ(Read(opens).size(), 3);
    EXPECT_THAT(warnings_, ::testing::ElementsAre(HasSubstr("wrong key")));
    EXPECT_THAT(Read(closed),
                HasSubstr(absl::StrCat("FAILED_PRECONDITION: wrong key: memory/synod-encrypted/", closed)));
    ExpectRefused("wrong key", /*reading=*/false);
    key_file_.Replace(Key('a') + Key('b'));
    EXPECT_EQ(Read(closed).size(), 3);
  }
}

TEST_F(EncryptedStoreTest, AKeyFileIsReadAsEditorsSaveItAndIsNeverQuoted) {
  const auto read = [this](const std::string& text) {
    key_file_.Replace(text);
    const auto keys = ReadKeyFile(key_file_.path());
    return keys.ok() ? keys->back().id : keys.status().ToString();
  };
  const std::string hex(64, 'a'), id = read(hex);
  ASSERT_EQ(id.size(), 16);
  for (const std::string& text : {"\xEF\xBB\xBF" + hex + "\r\n", "# 2026\n\n" + Key('b') + " " + hex + " # new\n\n",
                                  Key('A'), "# 2026\r" + hex, absl::Base64Escape(std::string(32, '\xAA'))})
    EXPECT_EQ(read(text), id);
  for (const std::string& text : {hex.substr(2), hex.substr(1), hex + "aa", hex + hex, '"' + hex + '"', "key=" + hex}) {
    EXPECT_THAT(read("\n" + text), HasSubstr("line 2 is not a key"));
    EXPECT_THAT(read(text), Not(HasSubstr("aaaaaaaa")));
  }
  EXPECT_THAT(read("# none\n"), HasSubstr("it has no key"));
  EXPECT_THAT(read("\xFF\xFE" + hex), HasSubstr("UTF-16"));
  EXPECT_THAT(ReadKeyFile(key_file_.path() + ".absent").status().message(), HasSubstr("No such file"));
  EXPECT_THAT(ReadKeyFile(::testing::TempDir()).status().message(), HasSubstr("Is a directory"));
}

TEST_F(EncryptedStoreTest, ThreadsShareADirectoryWhileAKeyIsAdded) {
  const std::string root = key_file_.path() + ".d";
  key_file_.Replace(Key('a'));
  store_ = *OpenStore({.location = root, .key_file = key_file_.path()});
  RequestQueue<bool> queue(4);
  for (int i = 0; i < 12; ++i) {
    if (i == 6) key_file_.Replace(Key('a') + Key('b'));
    // The first four wait for the buffers of large objects, and reuse them.
    queue.Add([this, i] {
      const std::string name = absl::StrCat("chunks/", i), text(i < 4 ? (4 << 20) + 4 - i : i, static_cast<char>(i));
      return store_->Put(name, text).ok() && Read(name) == text;
    });
  }
  while (!queue.empty()) EXPECT_TRUE(queue.Take());
  EXPECT_THAT((*OpenStore({root}))->Get("chunks/0", 0).status().message(), HasSubstr("is encrypted"));
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace synod::stores
