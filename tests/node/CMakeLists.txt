chainring_test(node_tests LINK chainring_node fake_transport sim_disk
  SLOW "Chains: under loss*" "Usage: predicts the hit ratios*")
