#include "coordinator/cli/znodes/quota_text.h"

#include "absl/strings/str_cat.h"
#include "coordinator/base/absl_view.h"
#include "coordinator/base/znode_path.h"

namespace synod::cli {

std::string QuotaNode(std::string_view path) { return absl::StrCat(Sv(kQuotaRoot), path == "/" ? "" : Sv(path)); }
std::string QuotaLimitsNode(std::string_view path) { return ChildPath(QuotaNode(path), kLimitsName); }
std::string QuotaStatsNode(std::string_view path) { return ChildPath(QuotaNode(path), kUsageName); }

std::vector<client::Operation> SetQuotaOperations(std::string_view path, const QuotaLimits& limits) {
  client::CreateOptions keep;
  keep.on_existing = client::OnExisting::kKeep;
  std::vector<client::Operation> out = {client::Operation::Check(std::string(path))};
  const std::string node = QuotaNode(path);
  for (size_t slash = node.find('/', kQuotaRoot.size() + 1); slash != std::string::npos;
       slash = node.find('/', slash + 1))
    out.push_back(client::Operation::Create(node.substr(0, slash), std::nullopt, keep));
  if (path != "/") out.push_back(client::Operation::Create(node, std::nullopt, keep));
  out.push_back(client::Operation::Put(QuotaLimitsNode(path), QuotaLimitsText(limits)));
  out.push_back(client::Operation::Create(QuotaStatsNode(path), QuotaUsageText(0, 0), keep));
  return out;
}

}  // namespace synod::cli
