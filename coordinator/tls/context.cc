#include "coordinator/tls/context.h"

#include <list>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "coordinator/base/check.h"
#include "coordinator/base/status_macros.h"
#include "coordinator/tls/material.h"
#include "coordinator/tls/replace_stores.h"

namespace synod::tls {
namespace {

class FileContext final : public Context, public std::enable_shared_from_this<FileContext> {
 public:
  FileContext(Settings settings, Role role, std::shared_ptr<const LoadedMaterial> material)
      : role_(role), material_(std::move(material)) {
    settings_.push_back(std::move(settings));
  }

  const Settings& settings() const override {
    const std::lock_guard lock(material_mutex_);
    return settings_.back();
  }
  Counters& counters() override { return counters_; }

  std::shared_ptr<const Material> material() const override {
    const std::lock_guard lock(material_mutex_);
    return material_;
  }

  absl::StatusOr<bool> Reload() override { return ReloadFrom(nullptr, /*apply=*/true); }

  // `replacement` is null to keep the settings.
  absl::StatusOr<bool> ReloadFrom(const Settings* replacement, bool apply) {
    const std::lock_guard reloading(reload_mutex_);
    const Settings& settings = replacement != nullptr ? *replacement : settings_.back();
    SYNOD_ASSIGN_OR_RETURN(auto fresh, LoadedMaterial::Create(settings, role_, material_->generation() + 1));
    const bool same = fresh->SameAs(*material_);
    if (!same) SYNOD_RETURN_IF_ERROR(fresh->CheckReplaces(*material_, settings));
    if (!apply) return false;
    {
      const std::lock_guard lock(material_mutex_);
      if (replacement != nullptr) settings_.push_back(*replacement);
      if (same) return false;
      material_.swap(fresh);
    }
    const std::lock_guard lock(subscribers_mutex_);
    for (const std::function<void()>& changed : subscribers_) changed();
    return true;
  }

  Subscription Subscribe(std::function<void()> changed) override {
    const std::lock_guard lock(subscribers_mutex_);
    const auto entry = subscribers_.insert(subscribers_.end(), std::move(changed));
    return Subscription(this, [self = shared_from_this(), entry](void*) {
      const std::lock_guard unsubscribing(self->subscribers_mutex_);
      self->subscribers_.erase(entry);
    });
  }

 private:
  const Role role_;
  Counters counters_;
  // Changing `material_` or `settings_` takes both of these mutexes, and reading it takes either.
  std::mutex reload_mutex_;
  mutable std::mutex material_mutex_;
  std::shared_ptr<const LoadedMaterial> material_;
  std::list<Settings> settings_;  // the last is in force; callers may still refer to the others
  std::mutex subscribers_mutex_;
  std::list<std::function<void()>> subscribers_;
};

absl::Status ReloadWith(Context* context, const Settings& settings, bool apply) {
  auto* const loaded = dynamic_cast<FileContext*>(context);
  SYNOD_CHECK(loaded != nullptr) << "the context does not come from Context::Load";
  return loaded->ReloadFrom(&settings, apply).status();
}

}  // namespace

absl::Status ReplaceStores(Context* context, const Settings& settings) { return ReloadWith(context, settings, true); }

absl::Status CheckReplacement(Context* context, const Settings& settings) {
  return ReloadWith(context, settings, false);
}

absl::StatusOr<std::shared_ptr<Context>> Context::Load(Settings settings, Role role) {
  if (role == Role::kServer && settings.key_store.empty()) {
    const std::string& key = settings.key_store.key;
    return absl::InvalidArgumentError(absl::StrCat("TLS for ", settings.name, " needs a key and a certificate; set ",
                                                   key.empty() ? "a key store" : key));
  }
  SYNOD_ASSIGN_OR_RETURN(auto material, LoadedMaterial::Create(settings, role, 1));
  return std::shared_ptr<Context>(std::make_shared<FileContext>(std::move(settings), role, std::move(material)));
}

}  // namespace synod::tls
