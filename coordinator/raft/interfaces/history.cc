#include "coordinator/raft/interfaces/history.h"

#include "coordinator/base/bytes.h"

namespace synod::interfaces {
namespace {

constexpr uint8_t kHistoryLeads = 1;
constexpr uint8_t kHistoryFenced = 2;

void PutMark(const HistoryMark& mark, ByteWriter* out) {
  out->Varint(mark.index.value());
  out->Varint(mark.term.value());
  out->Bool(mark.checksum.has_value());
  if (mark.checksum) out->U32(*mark.checksum);
}

HistoryMark GetMark(ByteReader* in) {
  HistoryMark mark;
  mark.index = LogIndex(in->Varint());
  mark.term = Term(in->Varint());
  if (in->U8() != 0) mark.checksum = in->U32();
  return mark;
}

}  // namespace

std::string HistoryReport::Encode() const {
  ByteWriter out;
  out.U8(static_cast<uint8_t>((leads ? kHistoryLeads : 0) | (fenced ? kHistoryFenced : 0)));
  PutMark(applied, &out);
  PutMark(committed, &out);
  out.Varint(marks.size());
  for (const HistoryMark& mark : marks) PutMark(mark, &out);
  return out.Take();
}

absl::StatusOr<HistoryReport> HistoryReport::Decode(std::string_view bytes) {
  ByteReader in(bytes);
  HistoryReport report;
  const uint8_t flags = in.U8();
  report.leads = (flags & kHistoryLeads) != 0;
  report.fenced = (flags & kHistoryFenced) != 0;
  report.applied = GetMark(&in);
  report.committed = GetMark(&in);
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) {
    const HistoryMark mark = GetMark(&in);
    if (!report.marks.empty() && mark.index <= report.marks.back().index) in.Fail();
    report.marks.push_back(mark);
  }
  if (!in.ok()) return absl::DataLossError("malformed history report");
  return report;
}

}  // namespace synod::interfaces
