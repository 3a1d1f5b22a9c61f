// Where the logs of partitions begin and end: ListOffsets, OffsetForLeaderEpoch and DeleteRecords (specification,
// sections 8.2 and 14).
#pragma once

#include <cstdint>
#include <optional>

#include "broker/handlers/dispatch/handler.h"
#include "broker/handlers/records/data_parts.h"
#include "broker/protocol/messages.h"
#include "coordinator/base/task_scope.h"

namespace synod::broker::handlers {

// Loop thread only.
class LogOffsets {
 public:
  explicit LogOffsets(const DataParts& parts) : parts_(parts) {}

  void List(const RequestInfo& info, const protocol::ListOffsetsRequest& request,
            Respond<protocol::ListOffsetsResponse> respond);
  void FindEpochEnds(const RequestInfo& info, const protocol::OffsetForLeaderEpochRequest& request,
                     Respond<protocol::OffsetForLeaderEpochResponse> respond);
  // Answered when no replica that is alive has the records any more.
  void DeleteRecords(const RequestInfo& info, const protocol::DeleteRecordsRequest& request,
                     Respond<protocol::DeleteRecordsResponse> respond);

 private:
  using Found = protocol::ListOffsetsResponse::Topics::Partitions;
  struct Question {
    int64_t timestamp = 0;  // or what a negative one stands for
    replication::Isolation isolation;
    int16_t version = 0;
  };
  // `round`: how often something had to be loaded for this request.
  void List(const RequestInfo& info, const protocol::ListOffsetsRequest& request, int round,
            Respond<protocol::ListOffsetsResponse> respond);
  // Nullopt: the log has to load something first.
  std::optional<ErrorCode> Answer(const Question& question, const replication::Partition& partition,
                                  Found* found) const;
  std::optional<ErrorCode> AnswerByTime(const Question& question, const replication::Partition& partition,
                                        int64_t limit, Found* found) const;

  const DataParts parts_;
  TaskScope scope_;
};

}  // namespace synod::broker::handlers
