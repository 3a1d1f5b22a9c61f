#include "coordinator/client/ensemble_client.h"

#include <algorithm>
#include <future>
#include <utility>

#include "coordinator/client/stream_loop.h"

namespace synod::client {

struct EnsembleClient::Impl {
  Impl(absl::Duration timeout, std::vector<Credential> credentials, TlsContext tls)
      : timeout(timeout),
        credentials(std::move(credentials)),
        loop([] { return absl::InfiniteDuration(); }, std::move(tls)) {}

  template <typename Reply, typename Request>
  void Send(const std::string& address, const std::string& method, Request request, absl::Duration limit,
            std::function<void(absl::StatusOr<Reply>)> done) {
    for (const Credential& credential : credentials) {
      v1::OperatorCredential* added = request.add_credentials();
      added->set_scheme(credential.scheme);
      added->set_credential(credential.credential);
    }
    loop.Post([this, address, method, limit, bytes = request.SerializeAsString(), done = std::move(done)] {
      loop.Call(address, "/synod.v1.Ensemble/" + method, bytes, std::min(limit, absl::Seconds(1)), limit,
                [done](CallOutcome outcome) {
                  Reply reply;
                  if (!outcome.status.ok()) return done(std::move(outcome.status));
                  if (!reply.ParseFromString(outcome.reply))
                    return done(absl::InternalError("the server sent a malformed message"));
                  done(std::move(reply));
                });
    });
  }

  template <typename Reply, typename Request>
  std::future<absl::StatusOr<Reply>> Start(const std::string& address, const std::string& method, Request request) {
    auto promise = std::make_shared<std::promise<absl::StatusOr<Reply>>>();
    auto future = promise->get_future();
    Send<Reply>(address, method, std::move(request), timeout,
                [promise](absl::StatusOr<Reply> reply) { promise->set_value(std::move(reply)); });
    return future;
  }

  template <typename Reply, typename Request>
  std::vector<absl::StatusOr<Reply>> All(const std::vector<std::string>& addresses, const std::string& method,
                                         const Request& request) {
    std::vector<std::future<absl::StatusOr<Reply>>> futures;
    for (const std::string& address : addresses) futures.push_back(Start<Reply>(address, method, request));
    std::vector<absl::StatusOr<Reply>> out;
    for (auto& future : futures) out.push_back(future.get());
    return out;
  }

  const absl::Duration timeout;
  const std::vector<Credential> credentials;
  StreamLoop loop;
};

EnsembleClient::EnsembleClient(std::vector<std::string> addresses, absl::Duration timeout)
    : EnsembleClient(std::move(addresses), timeout, {}) {}
EnsembleClient::EnsembleClient(std::vector<std::string> addresses, absl::Duration timeout,
                               std::vector<Credential> credentials)
    : EnsembleClient(std::move(addresses), timeout, std::move(credentials), nullptr) {}
EnsembleClient::EnsembleClient(std::vector<std::string> addresses, absl::Duration timeout,
                               std::vector<Credential> credentials, TlsContext tls)
    : addresses_(std::move(addresses)),
      impl_(std::make_unique<Impl>(timeout, std::move(credentials), std::move(tls))) {}
EnsembleClient::~EnsembleClient() = default;

std::vector<absl::StatusOr<v1::StatusReply>> EnsembleClient::StatusOfAll() {
  return impl_->All<v1::StatusReply>(addresses_, "Status", v1::StatusRequest());
}
std::vector<absl::StatusOr<v1::DigestReply>> EnsembleClient::DigestOfAll() {
  return impl_->All<v1::DigestReply>(addresses_, "Digest", v1::DigestRequest());
}
std::vector<absl::StatusOr<v1::MembersReply>> EnsembleClient::MembersOfAll() {
  return impl_->All<v1::MembersReply>(addresses_, "Members", v1::MembersRequest());
}
absl::StatusOr<v1::TransferReply> EnsembleClient::Transfer(size_t server, uint32_t target) {
  v1::TransferRequest request;
  request.set_target(target);
  return impl_->Start<v1::TransferReply>(addresses_[server], "Transfer", request).get();
}
absl::StatusOr<v1::SnapshotReply> EnsembleClient::Snapshot(size_t server) {
  return impl_->Start<v1::SnapshotReply>(addresses_[server], "Snapshot", v1::SnapshotRequest()).get();
}
absl::StatusOr<v1::MembersReply> EnsembleClient::CurrentMembers(size_t server) {
  v1::MembersRequest request;
  request.set_linearizable(true);
  return impl_->Start<v1::MembersReply>(addresses_[server], "Members", request).get();
}
void EnsembleClient::Reconfigure(size_t server, const v1::ReconfigureRequest& request, absl::Duration timeout,
                                 std::function<void(absl::StatusOr<v1::ReconfigureReply>)> done) {
  impl_->Send<v1::ReconfigureReply>(addresses_[server], "Reconfigure", request, timeout, std::move(done));
}

}  // namespace synod::client
