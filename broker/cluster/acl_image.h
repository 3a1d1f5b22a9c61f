// The ACLs within the cluster image. Unlike the rest of the image they fail closed (A14).
#pragma once

#include <map>
#include <set>
#include <string>

#include "broker/access/acl_table.h"
#include "broker/cluster/cluster_image.h"

namespace synod::broker::cluster {

// Changes are collected, and take effect together when they are published. Part of a ClusterImage.
class AclImage {
 public:
  void Take(const ZnodeChange& change) { pending_[change.path] = change; }
  // Applies what is collected, unless the image has lost its cluster id. Returns whether there was anything.
  bool Publish(const ClusterImage& image);

  const access::AclTable& table() const { return table_; }
  // By path.
  const std::map<std::string, std::string>& problems() const { return problems_; }

 private:
  void Apply(const ZnodeChange& change);

  std::map<std::string, ZnodeChange> pending_;
  std::multimap<std::string, access::ResourcePattern> held_;  // by the path of their AclHolder, if that is another
  std::set<std::string> forbidden_directories_;
  std::map<std::string, std::string> problems_;
  access::AclTable table_;
};

}  // namespace synod::broker::cluster
