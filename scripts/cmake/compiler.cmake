# Compiler and linker options. Every target of the project links `synod_flags`.
add_library(synod_flags INTERFACE)
target_include_directories(synod_flags INTERFACE ${PROJECT_SOURCE_DIR})
# The sources are C++23, but the headers of the client library also serve programs in C++20.
target_compile_features(synod_flags INTERFACE cxx_std_20)

# A project that includes this one chooses its own warnings, optimization and tools.
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

if(SYNOD_SANITIZER)
  # A third less to compile than with -O1, which is most of what these trees cost.
  set(CMAKE_CXX_FLAGS_RELEASE "-Og -g1")
else()
  set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1")
endif()

find_program(SYNOD_CCACHE ccache)
if(SYNOD_CCACHE)
  # All checkouts share the cache: paths are taken relative to this one, and the debug information does not name it. Depend mode saves a
  # run of the preprocessor on each miss. The sloppiness is what ccache requires for precompiled headers. The locale is part
  # of the key, and Python sets LC_CTYPE for the test runner's builds, so it is fixed here.
  set(CMAKE_CXX_COMPILER_LAUNCHER env -u LANG LC_CTYPE=C.UTF-8 CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1
      CCACHE_INODECACHE=1 CCACHE_SLOPPINESS=pch_defines,time_macros ${SYNOD_CCACHE})
  # ccache guesses the kind of compiler from its name. For a script named c++ it would reuse no precompiled header in another checkout,
  # and so none of the objects that are compiled with one.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    list(INSERT CMAKE_CXX_COMPILER_LAUNCHER -1 CCACHE_COMPILERTYPE=gcc)
  endif()
endif()
find_program(SYNOD_MOLD mold)
if(SYNOD_MOLD AND CMAKE_CROSSCOMPILING)
  # With -fuse-ld, a cross compiler would look for a program that is named after its target.
  cmake_path(GET SYNOD_MOLD PARENT_PATH mold_directory)
  add_link_options(-B${mold_directory}/../libexec/mold)
elseif(SYNOD_MOLD)
  add_link_options(-fuse-ld=mold)
endif()

# Debian's compiler does this by default, and conda-forge's does not. Each library on the list slows the start of a program.
if(NOT SYNOD_SANITIZER)
  add_link_options(LINKER:--as-needed)
endif()

# The C++ library of conda-forge is configured for a glibc without pthread_cond_clockwait. Its condition variables would convert a deadline of
# the steady clock to a time of day, and so wake an hour late if the wall clock is set back by an hour.
target_compile_definitions(synod_flags INTERFACE $<BUILD_INTERFACE:_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1>)

# Each compiler and library version has warnings of its own, which must not stop a user's build.
option(SYNOD_WERROR "Treat warnings as errors" OFF)
if(SYNOD_WERROR)
  set(warnings_as_errors -Werror -Werror=unused-result)
endif()
target_compile_options(synod_flags INTERFACE -Wall -Wextra ${warnings_as_errors} -Wno-missing-field-initializers
  -fno-omit-frame-pointer
  # gRPC adds this for some targets; a precompiled header serves only those that agree with it.
  -pthread
  # g++ 12 sees these in std::string and std::variant where nothing is wrong (gcc bugs 105329, 105651, 105562).
  -Wno-restrict -Wno-array-bounds -Wno-stringop-overflow -Wno-stringop-overread
  # Debian's Abseil includes <ciso646>, which has a #warning.
  -Wno-cpp
  # Sources are compiled in batches, and a class of one .cc file may well have members of types that only that file knows.
  -Wno-subobject-linkage)
# char is unsigned on arm64 by default, and the tests run where it is signed.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  target_compile_options(synod_flags INTERFACE -fsigned-char)
endif()
# g++ collects garbage from 128 MB on; large batches need more than this anyway.
target_compile_options(synod_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=600000>)
if(SYNOD_SANITIZER STREQUAL "address")
  target_compile_options(synod_flags INTERFACE -fsanitize=address,undefined -fno-sanitize-recover=all
    -Wno-maybe-uninitialized)
  target_link_options(synod_flags INTERFACE -fsanitize=address,undefined)
  # These undefined-behaviour checks add code to every use of a pointer, which g++ is slow to compile. The product's libraries get the
  # first two back (targets.cmake), and the fuzzers, built with clang, keep all but vptr.
  target_compile_options(synod_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:-fno-sanitize=null,alignment,vptr,pointer-overflow,object-size>)
  # The address sanitizer checks the same by calls as inline, with less code to compile.
  target_compile_options(synod_flags INTERFACE $<$<CXX_COMPILER_ID:GNU>:--param=asan-instrumentation-with-call-threshold=0>)
elseif(SYNOD_SANITIZER STREQUAL "thread")
  target_compile_options(synod_flags INTERFACE -fsanitize=thread -Wno-maybe-uninitialized -Wno-tsan)
  target_link_options(synod_flags INTERFACE -fsanitize=thread)
endif()
