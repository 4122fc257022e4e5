/**
 * What a mount holds, from specs and images, and the name under which its data can have a volume record.
 *
 * <p>Start with {@link MountData} and {@link NamedMount}.
 */
@NullMarked
package io.skep.control.data.mount;

import org.jspecify.annotations.NullMarked;
