chainring_test(node_tests LINK chainring_node fake_transport sim_disk
  SLOW "Chains: under loss*" "Usage: predicts the hit ratios*" "Usage: the prediction gives all further memory*"
       "Usage: a census in stripes*" "Chains.set_room_for_copies: who has no room forgets*"
       "Chains.set_room_for_copies: what is on its way to who has no room*" "HeavyNames: finds a late heavy name*"
       "Node: does not end while its only copies*" "Node: a large value does not make a full cache evict*")
