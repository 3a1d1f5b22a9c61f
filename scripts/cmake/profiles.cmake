# A profile is a set of compiler options, and perhaps a precompiled header. It trades run time for compile time:
#   optimized  the build type's options; for the request path
#   moderate   -O1, which takes a third less to compile; for startup, administration, migration and test code that runs long
#   throwing   -O1 with exceptions; for such code if it uses a library that throws
#   light      -Og with exceptions, and in build/release without line tables; for product code that mostly waits for the network or the user
#   client     the build type's options with exceptions; for the client library
#   test       no optimization, and line tables only with a sanitizer; for test code
# The project throws nothing, and the cleanup code for exceptions is a fifth of the compile time, so the first two have none. Code that
# includes nlohmann/json or CLI11 needs exceptions: the linker keeps one copy of each inline function, and a copy that was compiled
# without them would abort where another library expects to catch.
# Only third-party headers are precompiled, so a change to ours rebuilds no more than it must.
option(SYNOD_PRECOMPILED_HEADERS "Precompile the most used third-party headers (g++ only)" ${PROJECT_IS_TOP_LEVEL})

# synod_define_profile(NAME [OPTIONS ...] [HEADERS ...] [LIBS ...]): LIBS are the libraries that HEADERS belong to. Profiles cannot share a
# precompiled header, because g++ takes some of its optimization options from there.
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

# Without the second option, g++ emits std::move and std::forward as a function for each type.
set(SYNOD_UNOPTIMIZED -O0 $<$<CXX_COMPILER_ID:GNU>:-ffold-simple-inlines>)
if(NOT SYNOD_SANITIZER)
  list(APPEND SYNOD_UNOPTIMIZED $<$<CONFIG:Release>:-g0>)
endif()

# These passes of g++ take about a seventh of its time. The packages and benchmarks, which are built with SYNOD_LTO, keep them.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND NOT SYNOD_LTO)
  set(fewer_passes -fno-tree-pta -fno-ipa-modref -fno-ipa-icf -fno-schedule-insns2)
endif()
set(no_exceptions -fno-exceptions -DSPDLOG_NO_EXCEPTIONS)
if(SYNOD_SANITIZER)
  set(moderate ${SYNOD_UNOPTIMIZED})
  set(light ${SYNOD_UNOPTIMIZED})
else()
  set(moderate $<$<CONFIG:Release>:-O1> ${fewer_passes})
  set(light $<$<CONFIG:Release>:-Og>)
  if(NOT SYNOD_LTO)
    list(APPEND light $<$<CONFIG:Release>:-g0>)
  endif()
endif()
synod_define_profile(optimized OPTIONS ${no_exceptions} ${fewer_passes} HEADERS ${SYNOD_COMMON_HEADERS} LIBS spdlog::spdlog)
synod_define_profile(moderate OPTIONS ${no_exceptions} ${moderate} HEADERS ${SYNOD_COMMON_HEADERS} LIBS spdlog::spdlog)
synod_define_profile(throwing OPTIONS ${moderate})
synod_define_profile(light OPTIONS ${light})
synod_define_profile(client)
