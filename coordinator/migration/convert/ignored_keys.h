// The keys of a zoo.cfg that ZooKeeper ignores and Synod obeys, so that a copied file changes what clients meet. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "coordinator/migration/convert/findings.h"

namespace synod::migration {

// `keys` are spelled as in the file. The findings are warnings; they name every such key, and no value.
std::vector<Finding> ExamineKeys(const std::map<std::string, std::string>& keys);

}  // namespace synod::migration
