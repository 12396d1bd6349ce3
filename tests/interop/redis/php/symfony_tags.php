<?php
// Symfony's cache: invalidating a tag removes its 12,000 items, by one script.
// Usage: php symfony_tags.php PORT
require 'Symfony/Component/Cache/autoload.php';

use Symfony\Component\Cache\Adapter\RedisTagAwareAdapter;

const ITEMS = 12000;

function check(bool $holds, string $what): void
{
    if (!$holds) {
        fwrite(STDERR, "Error: expected $what\n");
        exit(1);
    }
}

function hits(RedisTagAwareAdapter $cache, array $keys): int
{
    $count = 0;
    foreach (array_chunk($keys, 1000) as $chunk) {
        foreach ($cache->getItems($chunk) as $item) {
            $count += $item->isHit();
        }
    }
    return $count;
}

$cache = new RedisTagAwareAdapter(RedisTagAwareAdapter::createConnection("redis://127.0.0.1:$argv[1]"));
$keys = array_map(fn ($i) => "product_$i", range(1, ITEMS));
foreach (array_chunk($keys, 1000) as $chunk) {
    foreach ($cache->getItems($chunk) as $item) {
        $cache->saveDeferred($item->set('text')->tag('products'));
    }
    check($cache->commit(), 'the items to be saved');
}
check($cache->save($cache->getItem('home')->set('text')->tag('pages')), 'the page to be saved');
check(hits($cache, $keys) === ITEMS, 'all items to be cached');
check($cache->invalidateTags(['products']), 'the invalidation to succeed');
check(hits($cache, $keys) === 0, 'no item to be left');
check(hits($cache, ['home']) === 1, 'the item with another tag to stay');
