# The target synod_console_assets, which defines console::Assets(): the console's pages and openapi.yaml as one generated source.
include_guard(GLOBAL)

find_program(SYNOD_NPM npm REQUIRED)
find_program(SYNOD_ESBUILD esbuild REQUIRED)

block()
  set(console ${PROJECT_SOURCE_DIR}/coordinator/server/console)
  set(work ${PROJECT_BINARY_DIR}/console)
  file(MAKE_DIRECTORY ${work})

  # The lock file has the checksum of every library, and none of their scripts is run.
  set(manifests ${console}/ui/package.json ${console}/ui/package-lock.json)
  add_custom_command(
    OUTPUT ${work}/libraries.stamp
    COMMAND ${CMAKE_COMMAND} -E copy ${manifests} .
    COMMAND ${SYNOD_NPM} ci --omit=dev --ignore-scripts --prefer-offline --no-audit --no-fund --no-update-notifier --loglevel=error
    COMMAND ${CMAKE_COMMAND} -E touch libraries.stamp
    DEPENDS ${manifests}
    WORKING_DIRECTORY ${work}
    COMMENT "Installing the console's libraries"
    VERBATIM)

  file(GLOB_RECURSE pages CONFIGURE_DEPENDS ${console}/ui/src/*.ts ${console}/ui/src/*.tsx ${console}/ui/src/*.css)
  set(bundler ${CMAKE_CURRENT_LIST_DIR}/bundle_console.py)
  add_custom_command(
    OUTPUT ${work}/assets.cc
    COMMAND python3 -B ${bundler} --esbuild ${SYNOD_ESBUILD} ${console} ${work}
    DEPENDS ${bundler} ${work}/libraries.stamp ${pages} ${console}/ui/index.html ${console}/ui/icon.svg ${console}/ui/tsconfig.json
            ${console}/openapi.yaml
    COMMENT "Bundling the console's pages"
    VERBATIM)

  add_library(synod_console_assets STATIC ${work}/assets.cc)
  target_link_libraries(synod_console_assets PRIVATE synod_flags)
endblock()
