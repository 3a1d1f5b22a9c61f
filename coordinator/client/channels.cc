#include "coordinator/client/channels.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/create_channel_posix.h>

namespace synod::client {
namespace {

constexpr int kMaxMessageBytes = 64 * 1024 * 1024;

grpc::ChannelArguments ChannelArguments(absl::Duration connect_timeout) {
  grpc::ChannelArguments args;
  // Subchannels of their own: the global pool would share the back-off of an earlier attempt with this one.
  args.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  args.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 20);
  args.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 50);
  // In spite of its name the limit of one attempt to connect.
  args.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, static_cast<int>(absl::ToInt64Milliseconds(connect_timeout)));
  args.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  args.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  // Bandwidth probes cost a ping per burst; a fixed window of this size does.
  args.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  args.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, 4 * 1024 * 1024);
  args.SetMaxReceiveMessageSize(kMaxMessageBytes);
  args.SetMaxSendMessageSize(kMaxMessageBytes);
  return args;
}

}  // namespace

std::shared_ptr<Channels::Channel> Channels::Open(const ServerAddress& address, absl::Duration connect_timeout) {
  std::shared_ptr<Channel> channel(new Channel, [this](Channel* closed) {
    if (closed->relay != nullptr) Retire(std::move(closed->relay));
    delete closed;
  });
  grpc::ChannelArguments args = ChannelArguments(connect_timeout);
  const std::string target = address.GrpcTarget();
  args.SetString(GRPC_ARG_DEFAULT_AUTHORITY, address.HostAndPort());
  if (tls_ == nullptr) {
    channel->handle = grpc::CreateCustomChannel(target, grpc::InsecureChannelCredentials(), args);
    return channel;
  }
  auto relay = TlsRelay::Start({address.ToString(), tls_, connect_timeout});
  if (!relay.ok()) {
    channel->failure = std::string(relay.status().message());
    channel->handle = grpc::CreateCustomChannel(target, nullptr, args);  // gRPC's channel that fails every call
    return channel;
  }
  channel->relay = *std::move(relay);
  channel->handle = grpc::CreateCustomInsecureChannelFromFd(target, channel->relay->TakeSocket(), args);
  return channel;
}

void Channels::Retire(std::unique_ptr<TlsRelay> relay) {
  relay->Stop();
  stopping_.push_back(std::move(relay));
  std::erase_if(stopping_, [](const std::unique_ptr<TlsRelay>& stopped) { return stopped->finished(); });
}

}  // namespace synod::client
