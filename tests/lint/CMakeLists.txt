file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
# No sanitized run: it reads the same files again.
synod_test(lint_test SOURCES ${sources} DEPS coordinator_base re2 LABELS always INPUTS . OPTIMIZED)
