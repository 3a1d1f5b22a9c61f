# The client as other projects see it. scripts/packaging/SynodConfig.cmake.in gives an installed copy the same target names.
add_library(Synod::client ALIAS coordinator_client)
add_library(Synod::recipes ALIAS coordinator_recipes)

# Each library comes before those it needs.
set(SYNOD_CLIENT_LIBRARIES coordinator_recipes coordinator_client coordinator_tls coordinator_access coordinator_base synod_proto)
set(SYNOD_CLIENT_LIBRARIES ${SYNOD_CLIENT_LIBRARIES} PARENT_SCOPE)

# They may end up in a user's shared library. The servers link them too: -fPIC alone would stop inlining between their functions.
foreach(library ${SYNOD_CLIENT_LIBRARIES})
  set_target_properties(${library} PROPERTIES POSITION_INDEPENDENT_CODE ON)
  target_compile_options(${library} PRIVATE -fno-semantic-interposition)
endforeach()
