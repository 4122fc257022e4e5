/**
 * Observes a cluster, and carries out a plan.
 *
 * <ul>
 *   <li>{@link Provisioner}, {@link RollingRestart}, {@link ClusterCertificates}, {@link OwnerAccess},
 *       {@link ClusterContexts}: executes a plan.
 *   <li>{@link ClusterProof}, {@link NodeProof}, {@link FailoverProof}, {@link ProbeTask}, {@link ProbeServices}: the
 *       test at the end of {@code apply}, and {@code skep cluster test}; its tasks and their cleanup.
 *   <li>{@link RollingReboot}, {@link RebootJournal}, {@link OwnerFiles}, {@link ComputerSetup}: reboots hosts in turn;
 *       copies the owner's keys to the managers, and to a new computer.
 *   <li>{@link NodeAdmission}, {@link NodeDeparture}, {@link ClusterShutdown}: the parts of {@code apply} that an
 *       adoption or a departure needs; powers all hosts off.
 * </ul>
 */
@NullMarked
package io.skep.provision.apply;

import org.jspecify.annotations.NullMarked;
