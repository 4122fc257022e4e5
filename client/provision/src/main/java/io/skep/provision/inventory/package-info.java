/**
 * The cluster file, {@code cluster.yaml}.
 *
 * <p>Start with {@link Inventory}, {@link InventoryReader} and {@link InventoryEditor}.
 */
@NullMarked
package io.skep.provision.inventory;

import org.jspecify.annotations.NullMarked;
