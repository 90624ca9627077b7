// @module-tag release
/** A journey for each shape, as on Docker: what a person sees must not depend on the engine. */
import '../journey/create-replication.test';
import '../journey/failover.test';
import '../journey/handover-cluster.test';
