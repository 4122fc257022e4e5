package io.skep.provision.plan;

/**
 * The changes that a plan makes only on request.
 *
 * @param prune remove the nodes that are not in the file
 * @param replaceCa replace certificates from another CA, which locks out its clients
 * @param downgrade install a package that is older than the installed build
 */
public record PlanOptions(boolean prune, boolean replaceCa, boolean downgrade) {}
