#include "coordinator/server/service/admin/inspection_link.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/base/server_number.h"
#include "coordinator/server/service/admin/inspection.h"
#include "coordinator/server/service/leader/liveness_codec.h"

namespace synod::service {
namespace {

constexpr char kInspectionKind = 3;  // follows the values of LivenessKind

}  // namespace

InspectionLink::InspectionLink(LeaderChannel& leader)
    : leader_(leader),
      announcement_(EncodeAck({0, UINT64_MAX, {}})),
      announcement_reply_(EncodeAck({0, UINT64_MAX - 1, {}})) {}

absl::Status InspectionLink::Send(ServerId to, std::string_view bytes) {
  if (bytes.size() > kInspectionMessageBytesMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("the message has ", bytes.size(), " bytes, and the limit is ", kInspectionMessageBytesMax));
  }
  if (!leader_.running()) return absl::UnavailableError("the server is starting or shutting down");
  if (to == leader_.node().self() || receivers_.contains(to)) {
    leader_.node().SendService(to, std::string(1, kInspectionKind).append(bytes));
    return absl::OkStatus();
  }
  const std::vector<ServerId> connected = leader_.node().Status().connected;
  if (!std::binary_search(connected.begin(), connected.end(), to)) {
    return absl::UnavailableError(absl::StrCat("server ", ServerNumber(to), " is not connected"));
  }
  Announce(to, announcement_);  // a peer that was still starting has dropped the first one
  return absl::UnimplementedError(absl::StrCat("server ", ServerNumber(to), " is starting or runs an older release"));
}

bool InspectionLink::OnMessage(ServerId from, std::string_view bytes) {
  if (bytes.starts_with(kInspectionKind)) {
    if (leader_.running() && receiver_ && bytes.size() - 1 <= kInspectionMessageBytesMax) {
      receiver_(from, bytes.substr(1));
    }
    return true;
  }
  if (bytes != announcement_ && bytes != announcement_reply_) return false;
  receivers_.insert(from);
  if (bytes == announcement_) Announce(from, announcement_reply_);
  return true;
}

void InspectionLink::OnPeerUp(ServerId peer) {
  receivers_.erase(peer);
  Announce(peer, announcement_);
}

void InspectionLink::Announce(ServerId peer, const std::string& announcement) {
  if (leader_.running() && receiver_) leader_.node().SendService(peer, announcement);
}

}  // namespace synod::service
