# One static library per folder (synod_library in the top CMakeLists.txt). DEPS is the floor plan (docs/architecture.md), which tests/lint checks
# against the #include lines. Only `coordination` and `server` know that there is a coordinator; the others use its `base`, `process` (the loop)
# and `storage/files`, which are nobody's in particular.
synod_library(model DEPS coordinator/base)

# The codec of Kafka's messages is made from the table messages.txt.
set(messages ${CMAKE_CURRENT_BINARY_DIR}/protocol/messages)
add_custom_command(
  OUTPUT ${messages}.h ${messages}.cc
  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/protocol/generate.py ${CMAKE_CURRENT_SOURCE_DIR}/protocol/messages.txt ${CMAKE_CURRENT_BINARY_DIR}/protocol
  DEPENDS protocol/generate.py protocol/messages.txt)
synod_library(protocol DEPS model coordinator/base)
target_sources(broker_protocol PRIVATE ${messages}.cc ${messages}.h)
target_include_directories(broker_protocol SYSTEM PUBLIC ${PROJECT_BINARY_DIR})

synod_library(log DEPS model coordinator/storage/files coordinator/base LIBS snappy lz4 zstd z sodium)
synod_library(access DEPS model coordinator/base)
synod_library(cluster DEPS access model coordinator/base LIBS nlohmann_json::nlohmann_json)
synod_library(replication DEPS protocol log cluster model coordinator/storage/files coordinator/base)
synod_library(group DEPS cluster model coordinator/base)
synod_library(controller DEPS cluster model coordinator/base)
synod_library(coordination DEPS cluster model coordinator/client coordinator/base)
synod_library(peers DEPS protocol replication model coordinator/auth coordinator/tls coordinator/net coordinator/process coordinator/base)
synod_library(handlers DEPS protocol group controller replication log cluster access model coordinator/audit coordinator/storage/files coordinator/base)
synod_library(users DEPS handlers protocol cluster access model coordinator/auth coordinator/base)
synod_library(frontdoor DEPS handlers protocol access model coordinator/audit coordinator/tls coordinator/auth coordinator/net coordinator/process coordinator/base)
synod_library(node DEPS users handlers group controller replication log cluster model coordinator/storage/files coordinator/base)
synod_library(server DEPS node frontdoor peers coordination protocol log cluster model coordinator/auth coordinator/tls coordinator/storage/files coordinator/http coordinator/runtime coordinator/process coordinator/base LIBS nlohmann_json::nlohmann_json re2)
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/server/main.cc)
  synod_binary(synod-broker server)
  target_link_libraries(synod-broker PRIVATE synod_allocator)
  target_link_libraries(synod-broker PRIVATE synod_build_version)
endif()
