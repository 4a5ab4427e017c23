# Generated from profiles/ by 'make k8s-generate', which overwrites edits.
chain: {scales: false, blocksInMemory: true, oneReplica: false, metadataMb: 0}
flash: {scales: true, blocksInMemory: false, oneReplica: false, metadataMb: 0}
kvcache: {scales: false, blocksInMemory: true, oneReplica: true, metadataMb: 0}
large: {scales: true, blocksInMemory: false, oneReplica: false, metadataMb: 128}
raft: {scales: true, blocksInMemory: false, oneReplica: false, metadataMb: 0}
read: {scales: true, blocksInMemory: false, oneReplica: false, metadataMb: 0}
relay: {scales: false, blocksInMemory: true, oneReplica: false, metadataMb: 0}
training: {scales: true, blocksInMemory: false, oneReplica: false, metadataMb: 0}
