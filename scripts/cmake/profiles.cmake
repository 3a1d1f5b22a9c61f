# A profile is a set of compiler options and a precompiled header that was built with them. It trades run time for compile time:
#   optimized  the build type's options; for the servers and for test code that runs long (simulators, searches)
#   client     the same without the header, which does not fit position-independent code; for the client library
#   light      less optimization; for product code that mostly waits for the network or the user
#   test       no optimization; for test code
# Only third-party headers are precompiled, so a change to ours rebuilds no more than it must.
option(SYNOD_PRECOMPILED_HEADERS "Precompile the most used third-party headers (g++ only)" ${PROJECT_IS_TOP_LEVEL})

# synod_define_profile(NAME [OPTIONS ...] [HEADERS ...] [LIBS ...]): LIBS are the libraries that HEADERS belong to.
function(synod_define_profile name)
  cmake_parse_arguments(ARG "" "" "OPTIONS;HEADERS;LIBS" ${ARGN})
  add_library(profile_${name} INTERFACE)
  if(NOT PROJECT_IS_TOP_LEVEL)
    return()
  endif()
  target_compile_options(profile_${name} INTERFACE ${ARG_OPTIONS})
  target_link_libraries(profile_${name} INTERFACE ${ARG_LIBS})
  if(ARG_HEADERS AND SYNOD_PRECOMPILED_HEADERS AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/precompiled.cc CONTENT "")
    add_library(precompiled_${name} OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/precompiled.cc)
    target_link_libraries(precompiled_${name} PRIVATE synod_flags profile_${name})
    target_precompile_headers(precompiled_${name} PRIVATE ${ARG_HEADERS})
  endif()
endfunction()

# synod_use_profile(TARGET NAME): TARGET already links synod_flags, whose options the profile's must follow.
function(synod_use_profile target name)
  target_link_libraries(${target} PRIVATE $<BUILD_INTERFACE:profile_${name}>)
  if(TARGET precompiled_${name})
    target_precompile_headers(${target} REUSE_FROM precompiled_${name})
  endif()
endfunction()

set(SYNOD_COMMON_HEADERS
  <algorithm> <array> <atomic> <chrono> <condition_variable> <deque> <functional> <map> <memory> <mutex> <optional> <set> <sstream>
  <string> <string_view> <thread> <variant> <vector> <spdlog/spdlog.h> <absl/container/btree_map.h> <absl/container/btree_set.h>
  <absl/container/flat_hash_map.h> <absl/functional/any_invocable.h> <absl/status/statusor.h> <absl/strings/str_cat.h>
  <absl/strings/str_format.h> <absl/strings/str_join.h> <absl/strings/str_split.h> <absl/time/time.h>)

# What unoptimized code gets in a sanitized tree. The address sanitizer checks the same by calls as inline, with half the code to
# compile.
set(SYNOD_UNOPTIMIZED -O0)
if(SYNOD_SANITIZER STREQUAL "address" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  list(APPEND SYNOD_UNOPTIMIZED --param=asan-instrumentation-with-call-threshold=0)
endif()

synod_define_profile(optimized HEADERS ${SYNOD_COMMON_HEADERS} LIBS spdlog::spdlog)
synod_define_profile(client)
if(SYNOD_SANITIZER)
  synod_define_profile(light OPTIONS ${SYNOD_UNOPTIMIZED})
else()
  synod_define_profile(light OPTIONS $<$<CONFIG:Release>:-Og>)
endif()
