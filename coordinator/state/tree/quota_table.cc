#include "coordinator/state/tree/quota_table.h"

#include "coordinator/base/check.h"

namespace synod::tree {

bool IsQuotaNode(std::string_view path, std::string_view name) {
  return path.size() > kQuotaRoot.size() + name.size() && path.starts_with(kQuotaRoot) &&
         path[kQuotaRoot.size()] == '/' && path.ends_with(name) && path[path.size() - name.size() - 1] == '/';
}

std::string_view QuotaTarget(std::string_view path, std::string_view name) {
  SYNOD_CHECK(IsQuotaNode(path, name));
  size_t length = path.size() - kQuotaRoot.size() - name.size() - 1;
  return length == 0 ? std::string_view("/") : path.substr(kQuotaRoot.size(), length);
}

bool QuotaTable::Set(std::string_view path, const QuotaLimits& limits) {
  if (path == "/" || path == "/zookeeper" || path.starts_with("/zookeeper/")) return false;
  limits_.insert_or_assign(std::string(path), limits);
  return true;
}

void QuotaTable::Erase(std::string_view path) {
  if (auto found = limits_.find(path); found != limits_.end()) limits_.erase(found);
}

const QuotaLimits* QuotaTable::Find(std::string_view path) const {
  auto found = limits_.find(path);
  return found == limits_.end() ? nullptr : &found->second;
}

}  // namespace synod::tree
