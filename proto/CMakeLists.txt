# Generated code is third-party code: it gets no warnings of ours.
file(GLOB protos CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/synod/v1/*.proto)
set(messages)
set(stubs)
foreach(proto ${protos})
  get_filename_component(stem ${proto} NAME_WE)
  set(base ${CMAKE_CURRENT_BINARY_DIR}/synod/v1/${stem})
  add_custom_command(
    OUTPUT ${base}.pb.cc ${base}.pb.h ${base}.grpc.pb.cc ${base}.grpc.pb.h
    COMMAND protobuf::protoc -I ${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${CMAKE_CURRENT_BINARY_DIR}
            --grpc_out=${CMAKE_CURRENT_BINARY_DIR} --plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin> ${proto}
    DEPENDS ${proto})
  list(APPEND messages ${base}.pb.cc)
  list(APPEND stubs ${base}.grpc.pb.cc)
endforeach()
add_library(synod_proto STATIC ${messages} ${stubs})
# The stubs are mostly gRPC's templates, so they are compiled as one.
set_target_properties(synod_proto PROPERTIES UNITY_BUILD ${SYNOD_BATCHES} UNITY_BUILD_MODE GROUP)
set_source_files_properties(${stubs} PROPERTIES UNITY_GROUP stubs)
# So are the messages that are not on a request's path, with less optimization. Their files all use the same two static names.
list(FILTER messages EXCLUDE REGEX "/coordination\\.pb\\.cc$")
if(PROJECT_IS_TOP_LEVEL AND SYNOD_BATCHES)
  set(text "")
  foreach(source ${messages})
    get_filename_component(stem ${source} NAME_WE)
    string(APPEND text "#define schemas ${stem}_schemas\n#define file_default_instances ${stem}_instances\n#include \"synod/v1/${stem}.pb.cc\"\n"
      "#undef schemas\n#undef file_default_instances\n")
  endforeach()
  set(batch ${CMAKE_CURRENT_BINARY_DIR}/messages.cc)
  file(CONFIGURE OUTPUT ${batch} CONTENT "${text}")
  target_sources(synod_proto PRIVATE ${batch})
  set_source_files_properties(${messages} PROPERTIES HEADER_FILE_ONLY ON)
  set_source_files_properties(${batch} PROPERTIES COMPILE_OPTIONS $<$<CONFIG:Release>:-Og>)
endif()
target_include_directories(synod_proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(synod_proto PUBLIC protobuf::libprotobuf gRPC::grpc++)
