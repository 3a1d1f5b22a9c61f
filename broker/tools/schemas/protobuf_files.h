// The .proto files of a schema, and those that registries know without a reference.
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "broker/tools/schemas/formats.h"

namespace synod::schemas {

class ProtobufFiles {
 public:
  // Custom options need no definition then.
  ProtobufFiles() { pool_.AllowUnknownDependencies(); }

  // The text is a .proto file, or its descriptor in base64. InvalidArgument: it cannot be parsed.
  absl::StatusOr<const google::protobuf::FileDescriptor*> Add(const SchemaText& source);

  // Whether the parser made this type for a `map<>` field, so that the file's text does not declare it.
  bool IsImplied(const google::protobuf::Descriptor& type) const { return implied_.contains(type.full_name()); }

  // A message of google/protobuf/, google/type/ or confluent/. Null if there is none.
  static const google::protobuf::Descriptor* FindBuiltIn(const std::string& full_name);

 private:
  absl::StatusOr<const google::protobuf::FileDescriptor*> Build(const google::protobuf::FileDescriptorProto& file);
  // Does nothing if no built-in file has this name.
  absl::Status AddBuiltIn(const std::string& name);
  void NoteImplied(const google::protobuf::DescriptorProto& type, const std::string& scope);

  google::protobuf::DescriptorPool pool_;
  std::set<std::string> implied_;
};

}  // namespace synod::schemas
