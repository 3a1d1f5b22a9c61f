# Generated code is third-party code: it gets no warnings of ours.
file(GLOB protos CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/synod/v1/*.proto)
if(CMAKE_CROSSCOMPILING)
  find_program(grpc_plugin grpc_cpp_plugin REQUIRED)
else()
  set(grpc_plugin $<TARGET_FILE:gRPC::grpc_cpp_plugin>)
endif()
set(messages)
set(stubs)
foreach(proto ${protos})
  get_filename_component(stem ${proto} NAME_WE)
  set(base ${CMAKE_CURRENT_BINARY_DIR}/synod/v1/${stem})
  add_custom_command(
    OUTPUT ${base}.pb.cc ${base}.pb.h ${base}.grpc.pb.cc ${base}.grpc.pb.h
    COMMAND protobuf::protoc -I ${CMAKE_CURRENT_SOURCE_DIR} --cpp_out=${CMAKE_CURRENT_BINARY_DIR}
            --grpc_out=${CMAKE_CURRENT_BINARY_DIR} --plugin=protoc-gen-grpc=${grpc_plugin} ${proto}
    DEPENDS ${proto})
  list(APPEND messages ${base}.pb.cc)
  list(APPEND stubs ${base}.grpc.pb.cc)
endforeach()
# synod_proto_batch(NAME SOURCE...): compiles them as one, as NAME.cc. All files of messages use the same two static names.
function(synod_proto_batch name)
  set(text "")
  foreach(source ${ARGN})
    get_filename_component(file ${source} NAME)
    get_filename_component(stem ${source} NAME_WE)
    string(APPEND text "#define schemas ${stem}_schemas\n#define file_default_instances ${stem}_instances\n#include \"synod/v1/${file}\"\n"
      "#undef schemas\n#undef file_default_instances\n")
  endforeach()
  file(CONFIGURE OUTPUT ${name}.cc CONTENT "${text}")
  target_sources(synod_proto PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  set_source_files_properties(${ARGN} PROPERTIES HEADER_FILE_ONLY ON)
endfunction()

add_library(synod_proto STATIC ${messages} ${stubs})
# Only the client API's messages are on a request's path. The stubs are mostly gRPC's templates.
list(FILTER messages EXCLUDE REGEX "/coordination\\.pb\\.cc$")
if(SYNOD_BATCHES)
  synod_proto_batch(stubs ${stubs})
  synod_proto_batch(other_messages ${messages})
endif()
if(PROJECT_IS_TOP_LEVEL)
  set_source_files_properties(${messages} ${CMAKE_CURRENT_BINARY_DIR}/other_messages.cc PROPERTIES COMPILE_OPTIONS $<$<CONFIG:Release>:-Og>)
endif()
target_include_directories(synod_proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(synod_proto PUBLIC protobuf::libprotobuf gRPC::grpc++)
# Debian's Abseil includes <ciso646>, which has a #warning.
target_compile_options(synod_proto PRIVATE -Wno-cpp)
