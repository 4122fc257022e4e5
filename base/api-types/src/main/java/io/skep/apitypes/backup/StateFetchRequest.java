package io.skep.apitypes.backup;

/**
 * The cluster state to read from a repository.
 *
 * @param repository the repository; required
 * @param cluster the cluster's ID, if the repository holds several
 * @param at selects the last backup up to this time, in RFC 3339 format; by default, the latest
 */
public record StateFetchRequest(RepositoryAccess repository, String cluster, String at) {}
