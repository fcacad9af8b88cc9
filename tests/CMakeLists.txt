include(${PROJECT_SOURCE_DIR}/cmake/tests.cmake)
find_package(Python3 REQUIRED COMPONENTS Interpreter)  # only here, because each search starts Python eight times

foreach(folder support bench base protocol fuzz ring raft engine io peer session node coordinator router console server
        client supervisor transfer cli sim cluster disk releases compare security torture pods clients applications page
        package tidy dev models mutations)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
