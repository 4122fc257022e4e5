/**
 * The protection of whole stacks: which data they need on a second node, and by which method it gets there.
 *
 * <p>Each volume's copy is derived from its stack's choice, which is stored outside the specs. The plan is a trial run.
 * Start with {@link ProtectionLoop}, {@link MountNeed}, {@link MethodChoice} and {@link ProtectionTrial}.
 */
@NullMarked
package io.skep.control.data.protect;

import org.jspecify.annotations.NullMarked;
