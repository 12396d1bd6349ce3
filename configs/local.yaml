# One local peer for experiments: gossamerd --config configs/local.yaml --data DIR
# The scripts in cluster-scripts use the same settings with different ports.
node: { name: local }
mesh: { listen: "127.0.0.1:7440", profile: local }
http: { listen: "127.0.0.1:7480" }
