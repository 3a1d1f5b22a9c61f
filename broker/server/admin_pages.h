// What the admin door answers, made of figures alone.
#pragma once

#include <string>
#include <vector>

#include "broker/node/figures.h"
#include "coordinator/runtime/http/message.h"
#include "coordinator/runtime/process/process_info.h"

namespace synod::broker::server {

// One sentence for each thing that is missing; empty: clients can be sent here.
std::vector<std::string> WhyNotReady(const node::Readiness& readiness);
http::Response ReadyPage(const node::Figures& figures);
// The same; empty: a rolling restart can go on to the next broker.
std::vector<std::string> WhyNotCaughtUp(const node::Readiness& readiness);
http::Response CaughtUpPage(const node::Figures& figures);
http::Response StatusPage(const node::Figures& figures, const process::ProcessUse& process);

}  // namespace synod::broker::server
