# Compiler and linker options. Every target of the project links `synod_flags`.
if(SYNOD_SANITIZER)
  # A third less to compile than with -O1, which is most of what these trees cost.
  set(CMAKE_CXX_FLAGS_RELEASE "-Og -g1")
else()
  set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1")
endif()

find_program(SYNOD_CCACHE ccache)
if(SYNOD_CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${SYNOD_CCACHE})
endif()
find_program(SYNOD_MOLD mold)
if(SYNOD_MOLD)
  add_link_options(-fuse-ld=mold)
endif()

add_library(synod_flags INTERFACE)
target_compile_options(synod_flags INTERFACE -Wall -Wextra -Werror -Werror=unused-result -Wno-missing-field-initializers
  -fno-omit-frame-pointer
  # g++ 12 sees these in std::string and std::variant where nothing is wrong (gcc bugs 105329, 105651, 105562).
  -Wno-restrict -Wno-array-bounds -Wno-stringop-overflow -Wno-stringop-overread)
target_include_directories(synod_flags INTERFACE ${PROJECT_SOURCE_DIR})
if(SYNOD_SANITIZER STREQUAL "address")
  target_compile_options(synod_flags INTERFACE -fsanitize=address,undefined -fno-sanitize-recover=all
    -Wno-maybe-uninitialized)
  target_link_options(synod_flags INTERFACE -fsanitize=address,undefined)
elseif(SYNOD_SANITIZER STREQUAL "thread")
  target_compile_options(synod_flags INTERFACE -fsanitize=thread -Wno-maybe-uninitialized -Wno-tsan)
  target_link_options(synod_flags INTERFACE -fsanitize=thread)
endif()
