package io.skep.apitypes.cluster;

import io.skep.apitypes.json.OmitEmpty;

/**
 * What a client may ask of the cluster.
 *
 * @param level the lowest feature level of the managers
 * @param allDeployments whether every manager takes plain deployments of more than 4 MiB, and from an operator of only
 *     some services; since 0.5.0, which has the same level as 0.4.0
 */
public record ClusterFeatures(int level, @OmitEmpty boolean allDeployments) {}
