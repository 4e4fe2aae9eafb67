-- A memtx space. A write is acknowledged when the write-ahead log is synced.
box.cfg { listen = os.getenv('LISTEN') .. ':3301', work_dir = os.getenv('HOME'), wal_mode = 'fsync', feedback_enabled = false }
box.once('schema', function()
  box.schema.space.create('orders'):create_index('primary', { parts = { 1, 'string' } })
  box.schema.user.grant('guest', 'read,write', 'space', 'orders')
end)
